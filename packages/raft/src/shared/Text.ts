/**
 * Converts between text and UTF-8, by the encoder and decoder that every platform has.
 *
 * @since 0.1.0
 */

// Every platform has these two, but TypeScript's library for the language alone does not declare them.
declare const TextEncoder: new () => {
  readonly encode: (text: string) => Uint8Array
  readonly encodeInto: (text: string, bytes: Uint8Array) => { readonly written: number }
}
declare const TextDecoder: new (
  label: string,
  options: { readonly fatal: boolean }
) => { readonly decode: (bytes: Uint8Array) => string }

const encoder = new TextEncoder()
const decoder = new TextDecoder("utf-8", { fatal: true })

/**
 * Whether the value is bytes. Test environments such as jsdom have a `Uint8Array` of their own, and the bytes of the
 * platform are no instances of it. So ask this, and not `instanceof`.
 *
 * @category guards
 * @since 0.1.0
 */
export const isBytes = (value: unknown): value is Uint8Array => ArrayBuffer.isView(value)

/**
 * Returns the same memory as an instance of the `Uint8Array` that programs see here. Schemas accept no other bytes.
 *
 * @category conversions
 * @since 0.1.0
 */
export const toInstance = (bytes: Uint8Array): Uint8Array => {
  // The compiler knows one `Uint8Array` only.
  const isInstance: boolean = bytes instanceof Uint8Array
  return isInstance ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/**
 * Encodes a text as UTF-8.
 *
 * @category conversions
 * @since 0.1.0
 */
export const encode = (text: string): Uint8Array => encoder.encode(text)

/** Up to this length a loop is faster than a call of the platform's encoder. */
const short = 32

/**
 * Writes the text into `memory` at `start`, and returns the number of bytes. Returns undefined, and writes nothing, if
 * the text might not fit.
 *
 * @category conversions
 * @since 0.1.0
 */
export const write = (text: string, memory: Uint8Array, start: number): number | undefined => {
  // No character takes more than three bytes.
  if (start + text.length * 3 > memory.length) return undefined
  if (text.length <= short && writeAscii(text, memory, start)) return text.length
  return encoder.encodeInto(text, memory.subarray(start)).written
}

/** Writes a text of ASCII characters; returns false at the first other character. */
const writeAscii = (text: string, memory: Uint8Array, start: number): boolean => {
  for (let place = 0; place < text.length; place++) {
    const character = text.charCodeAt(place)
    if (character > 127) return false
    memory[start + place] = character
  }
  return true
}

/**
 * Encodes many texts. If they are ASCII, one call of the encoder serves them all, which is much faster.
 *
 * @category conversions
 * @since 0.1.0
 */
export const encodeAll = (texts: ReadonlyArray<string>): ReadonlyArray<Uint8Array> => {
  const all = texts.join("")
  const row = encode(all)
  if (row.length !== all.length) return texts.map(encode)
  let end = 0
  return texts.map(({ length }) => row.subarray(end, end += length))
}

/**
 * Decodes UTF-8, and throws if the bytes are something else.
 *
 * @category conversions
 * @since 0.1.0
 */
export const decode = (bytes: Uint8Array): string => decoder.decode(bytes)

/**
 * Decodes many texts. If they are ASCII and lie side by side in memory, as commands in the log do, one call of the
 * decoder serves them all, which is much faster.
 *
 * @category conversions
 * @since 0.1.0
 */
export const decodeAll = (pieces: ReadonlyArray<Uint8Array>): ReadonlyArray<string> => {
  const row = rowOf(pieces)
  const text = row === undefined ? undefined : decodeAscii(row)
  if (row === undefined || text === undefined) return pieces.map(decode)
  return pieces.map(({ byteOffset, length }) => {
    const start = byteOffset - row.byteOffset
    return text.slice(start, start + length)
  })
}

/** Returns the memory from the first piece to the last, if each lies right behind the one before. */
const rowOf = (pieces: ReadonlyArray<Uint8Array>): Uint8Array | undefined => {
  const [first] = pieces
  if (first === undefined) return undefined
  let end = first.byteOffset
  for (const { buffer, byteOffset, length } of pieces) {
    if (buffer !== first.buffer || byteOffset < end || byteOffset > end + gap) return undefined
    end = byteOffset + length
  }
  return new Uint8Array(first.buffer, first.byteOffset, end - first.byteOffset)
}

/** The largest distance between two neighbouring pieces, in bytes. */
const gap = 8

/** Decodes the bytes if all of them are ASCII: each byte is then one character. */
const decodeAscii = (bytes: Uint8Array): string | undefined => {
  try {
    const text = decoder.decode(bytes)
    return text.length === bytes.length ? text : undefined
  } catch {
    return undefined
  }
}
