// Requests to the core: in the program that serves the page, or in WebAssembly inside of the page.

import { WebAssemblyCore } from "quorate/web_assembly";

const module = document.getElementById("core").textContent.trim();
const embedded = module && new WebAssemblyCore(module);

/** The error of a request that the server has not answered. It may succeed later. */
export class NoAnswer extends Error {
  message = "quorate no longer answers. Start it again to continue.";
}

/** Sends a request to the core. Returns its answer. */
export async function ask(path, method, body) {
  const { answer, problem } = embedded ? await embedded.ask(path, method, body)
    : await askServer(path, method, body);
  if (problem) throw new Error(quoteLine(problem.trim(), body ?? ""));
  return answer;
}

async function askServer(path, method, body) {
  try {
    const response = await fetch(path, { method, body });
    return response.ok ? { answer: await response.json() } : { problem: await response.text() };
  } catch {
    throw new NoAnswer();
  }
}

/** Adds the text of the line to an error that begins with the number of a line. */
function quoteLine(error, text) {
  const number = /^line (\d+): /.exec(error)?.[1];
  const line = number && text.split("\n")[number - 1]?.trim();
  return line && !error.includes(line) ? `${error} (in “${line}”)` : error;
}
