/** Shell quoting for commands that users copy and paste. */

/** Quotes a string as a single shell argument. */
export const quote = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`

/** Joins arguments into a quoted command line. */
export const commandLine = (...words: ReadonlyArray<string>): string => words.map(quote).join(" ")
