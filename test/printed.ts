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

const isRoutine = (line: string): boolean =>
  /^\[[\d:.]+\] INFO /.test(line) || (line.includes("WARN") && ofBusyMachine.some((warning) => warning.test(line)))

/** Leaves out the log's lines of the level `INFO`, and the warnings that a busy machine causes. */
export const withoutRoutine = (printed: string): string =>
  printed.replace(/^.*\n/gm, (line) => isRoutine(line) ? "" : line)
