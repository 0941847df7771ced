/** Filters nondeterministic log lines from the output of a process that runs real nodes. */

/** Warnings that are expected when the machine or its disk is busy. */
const busyWarnings = [
  / took \d+ ms/,
  /slow SQL statement/,
  / did not run for \d+ ms/,
  / disk (of \S+ )?(does not respond|is not responding)/,
  / has had no leader for \d+ ms/,
  / has (no leader|a leader again): /,
  / (is not responding to \w+|is responding again)\./
]

const isBusyWarning = (line: string): boolean =>
  line.includes("WARN") && busyWarnings.some((warning) => warning.test(line))

/** Removes the warnings that a busy machine causes, with any annotations on the following lines. */
export const withoutBusyWarnings = (printed: string): string =>
  printed.replace(/^.* \{\n(?: {2}.*\n)*\}\n|^.*\n/gm, (entry) => isBusyWarning(entry) ? "" : entry)

/** Like `withoutBusyWarnings`, and also removes `INFO` lines. */
export const withoutRoutine = (printed: string): string =>
  withoutBusyWarnings(printed).replace(/^\[[\d:.]+\] INFO .*\n/gm, "")
