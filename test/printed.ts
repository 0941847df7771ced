/** What a program with real nodes prints, without the lines that differ from run to run. */

/** What a node rightly says when its machine or its disk is busy. */
const ofBusyMachine = [
  / took \d+ ms/,
  / did not run for \d+ ms/,
  / disk (of \S+ )?does not respond/,
  / has known no leader for \d+ ms/,
  / knows (no leader|a leader again): /,
  / (does not answer \w+|answers again)\./
]

const isOfBusyMachine = (line: string): boolean =>
  line.includes("WARN") && ofBusyMachine.some((warning) => warning.test(line))

/** Leaves out the warnings that a busy machine causes. */
export const withoutBusyWarnings = (printed: string): string =>
  printed.replace(/^.*\n/gm, (line) => isOfBusyMachine(line) ? "" : line)

/** Also leaves out the log's lines of the level `INFO`. */
export const withoutRoutine = (printed: string): string =>
  withoutBusyWarnings(printed).replace(/^\[[\d:.]+\] INFO .*\n/gm, "")
