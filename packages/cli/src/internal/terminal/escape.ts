/** Escapes user-supplied text, so that it cannot inject terminal control sequences. */

/** Control characters, line separators, and the characters that reorder bidirectional text. */
const unsafe = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu

/** Replaces each unsafe character with `\uXXXX`. This escape is also valid inside a JSON string. */
export const escaped = (text: string): string =>
  text.replaceAll(unsafe, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`)

/** Like `escaped`, but keeps line breaks and tabs. */
export const escapedLines = (text: string): string =>
  text.replaceAll("\r\n", "\n").replaceAll(/[^\n\t]+/g, (part) => escaped(part))

/** Replaces each run of whitespace with a space. */
export const oneLine = (text: string): string => text.replaceAll(/[ \t\r\n]+/g, " ")

/** Cuts a text after `length` characters, and marks the cut. */
export const shortened = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length).toWellFormed()}…` : text
