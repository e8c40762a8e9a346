// The core in WebAssembly, for a page without a server.

const NO_SEARCH = { state: "ended", states: 0, depth: 0, random_runs: 0 };

export class WebAssemblyCore {
  /** `module` is the program `explorer-core` in base64. */
  constructor(module) {
    const bytes = Uint8Array.from(atob(module), (character) => character.charCodeAt(0));
    this.module = WebAssembly.compile(bytes);
    /** The state of the last search, and its number. */
    this.search = { ...NO_SEARCH, number: 0 };
    this.cancel = () => {};
  }

  /** Answers a request like the server of the explorer, with an `answer` or a `problem`. */
  async ask(path, method, body) {
    if (path !== "search") return new Promise((resolve) => { this.start(path, body, resolve); });
    if (method !== "GET") this.cancel();
    if (method === "POST") return this.startSearch(body);
    return { answer: this.search };
  }

  /** Starts a search, and returns its first state. */
  startSearch(request) {
    const number = this.search.number + 1;
    this.search = { ...NO_SEARCH, number };
    return new Promise((resolve) => {
      const tell = ({ answer, problem }) => {
        this.search = { ...this.search, ...(answer ?? { state: "ended" }) };
        resolve(problem ? { problem } : { answer: this.search });
      };
      const worker = this.start("search", request, tell);
      this.cancel = () => {
        worker.terminate();
        if (this.search.state === "running") tell({});
        else resolve({ answer: this.search });
      };
    });
  }

  /** Runs the program in a worker, so that the page stays usable. Calls `tell` for each answer. */
  start(command, text, tell) {
    const worker = new Worker(import.meta.resolve("quorate/core_worker"), { type: "module" });
    const fail = (error) => {
      worker.terminate();
      tell({ problem: `The core cannot run: ${error.message ?? error.type}` });
    };
    worker.addEventListener("error", fail);
    worker.addEventListener("messageerror", fail);
    worker.addEventListener("message", ({ data }) => {
      if (data.isLast) worker.terminate();
      else tell(data);
    });
    this.module.then((module) => worker.postMessage({ module, input: `${command}\n${text}` }), fail);
    return worker;
  }
}
