// Reads a file that the user has chosen, with the encodings that the command line accepts.

/**
 * Returns the encoding of a text: UTF-8, or UTF-16 after a byte order mark.
 * @param {Uint8Array} bytes
 */
function encodingOf([first, second]) {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  return "utf-8";
}

/**
 * Returns the text of a file. Refuses a file that is in another encoding or has a zero byte.
 * @param {File} file
 */
export async function readText(file) {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const refusal = new Error(`${file.name} is not a text file; expected a scenario in UTF-8.`);

  let text;
  try {
    text = new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
  } catch {
    throw refusal;
  }
  if (text.includes("\0")) throw refusal;
  return text;
}
