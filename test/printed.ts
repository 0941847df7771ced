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
  line.includes(" is waiting to start: ") || line.includes("WARN") && busyWarnings.some((warning) => warning.test(line))

/** Removes log records. A record is one line, or several if its annotations do not fit on one. */
const without = (printed: string, isRemoved: (record: string) => boolean): string =>
  printed.replace(/^.* \{\n(?: {2}.*\n)*\}\n|^.*\n/gm, (record) => isRemoved(record) ? "" : record)

/** Removes the warnings that a busy machine causes. */
export const withoutBusyWarnings = (printed: string): string => without(printed, isBusyWarning)

/** Like `withoutBusyWarnings`, and also removes `INFO` records. */
export const withoutRoutine = (printed: string): string =>
  without(printed, (record) => isBusyWarning(record) || /^\[[\d:.]+\] INFO /.test(record))
