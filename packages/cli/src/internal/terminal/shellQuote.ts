/**
 * Text for a command that people paste into a shell.
 */

/** The word as one argument, whatever it contains. */
export const quote = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`

/** A command line of these words. */
export const commandLine = (...words: ReadonlyArray<string>): string => words.map(quote).join(" ")
