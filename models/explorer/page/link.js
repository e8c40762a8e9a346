// Links: the fragment of the address holds a scenario and a step, as in `#eJwr...U.12`.

const FRAGMENT = /^#?([\w-]*)(?:\.(\d+))?$/;

async function transform(bytes, stream, limit = Infinity) {
  let length = 0;
  const limited = new TransformStream({
    transform(chunk, controller) {
      length += chunk.length;
      if (length > limit) controller.terminate();
      else controller.enqueue(chunk);
    },
  });
  const output = new Blob([bytes]).stream().pipeThrough(stream).pipeThrough(limited);
  const result = new Uint8Array(await new Response(output).arrayBuffer());
  if (length > limit) throw new RangeError(`it holds more than ${limit >> 20} MiB`);
  return result;
}

/** Deflates a text and encodes it as base64url. */
export async function pack(text) {
  const deflate = new CompressionStream("deflate-raw");
  const bytes = await transform(new TextEncoder().encode(text), deflate);
  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, "");
}

/** Returns the text that `pack` has encoded. `limit` is its maximum length in bytes. */
export async function unpack(packed, limit) {
  const base64 = atob(packed.replaceAll("-", "+").replaceAll("_", "/"));
  const bytes = Uint8Array.from(base64, (character) => character.charCodeAt(0));
  const text = await transform(bytes, new DecompressionStream("deflate-raw"), limit);
  return new TextDecoder("utf-8", { fatal: true }).decode(text);
}

/** Returns the fragment for a packed scenario and a step. */
export const toFragment = (packed, step) => `#${packed}.${step}`;

/** Splits a fragment. An empty `packed` stands for the first run of the page. */
export function parseFragment(fragment) {
  const match = FRAGMENT.exec(fragment);
  if (!match) throw new Error("it contains invalid characters");
  return { packed: match[1], step: match[2] === undefined ? null : Number(match[2]) };
}
