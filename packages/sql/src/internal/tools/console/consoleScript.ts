/** Splits the input of a console into SQL statements and dot commands, such as `.tables`. */
import { textOf } from "../../statements/parsing/scanner.ts"
import { statementsOf, type TransactionControl, transactionControlOf } from "../../statements/parsing/script.ts"

/** A statement or a dot command of a script. */
export interface Item {
  /** A statement without its semicolon, or the line of a dot command. */
  readonly text: string
  /** The line on which it starts, from 1. */
  readonly line: number
  readonly kind: TransactionControl | "statement" | "dot"
}

export const split = (input: string): ReadonlyArray<Item> => {
  const items: Array<Item> = []
  let line = 1
  let nextBreak = input.indexOf("\n")
  const lineAt = (offset: number): number => {
    for (; nextBreak >= 0 && nextBreak < offset; nextBreak = input.indexOf("\n", nextBreak + 1)) line++
    return line
  }
  /** Adds the items up to the first dot command, and returns the offset after it, or -1. */
  const addFrom = (offset: number): number => {
    const rest = input.slice(offset)
    for (const tokens of statementsOf(rest)) {
      const start = offset + (tokens[0]?.start ?? 0)
      if (tokens[0]?.word === ".") {
        const end = input.indexOf("\n", start)
        items.push({ text: input.slice(start, end < 0 ? undefined : end).trim(), line: lineAt(start), kind: "dot" })
        return end
      }
      items.push({ text: textOf(rest, tokens), line: lineAt(start), kind: transactionControlOf(tokens) ?? "statement" })
    }
    return -1
  }
  for (let offset = 0; offset >= 0;) offset = addFrom(offset)
  return items
}

/** Whether the input ends between two items, and not inside a statement, a string, a trigger or a comment. */
export const isComplete = (input: string): boolean => split(`${input}\n\0`).at(-1)?.text === "\0"
