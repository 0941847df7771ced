/** Splits the input of a console into SQL statements and dot commands, such as `.tables`. */
import { breaksIn } from "@effect-raft/storage/shared/SqlText"
import { scan, textOf, type Token } from "../../statements/parsing/scanner.ts"
import { statementsOf, type TransactionControl, transactionControlOf } from "../../statements/parsing/script.ts"

/** A statement or a dot command of a script. */
export interface Item {
  /** A statement without its semicolon, or the line of a dot command. */
  readonly text: string
  /** The line on which it starts, from 1. */
  readonly line: number
  readonly kind: TransactionControl | "statement" | "dot"
}

/** Returns the items, and the offset of the last statement, or of the end of the last dot command. */
const parse = (input: string) => {
  const items: Array<Item> = []
  let tail = 0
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
        tail = end < 0 ? input.length : end
        return end
      }
      items.push({ text: textOf(rest, tokens), line: lineAt(start), kind: transactionControlOf(tokens) ?? "statement" })
      tail = start
    }
    return -1
  }
  for (let offset = 0; offset >= 0;) offset = addFrom(offset)
  return { items, tail }
}

export const split = (input: string): ReadonlyArray<Item> => parse(input).items

/** A token that is still open at the end of a script. */
export interface Unclosed {
  /** A quote, `[`, `/*` or `CREATE TRIGGER`. */
  readonly token: string
  /** Its line, from 1. */
  readonly line: number
}

/**
 * A stray quote inverts all later ones, so the last quote is rarely the mistake. The first quoted token that touches a
 * word is, as in `'O'Brien'`. The `x` of a blob does not count.
 */
const strayQuote = (sql: string, tokens: ReadonlyArray<Token>, last: Token): Token =>
  tokens.find(({ end, start, word }) =>
    word[0] === last.word[0] &&
    (/[\p{L}\d]/u.test(sql[end] ?? "") || /(?!\bx)[\p{L}\d]$/iu.test(sql.slice(Math.max(0, start - 2), start)))
  ) ?? last

/** Returns the token that encloses the rest of the input, if there is one. */
export const findUnclosed = (input: string): Unclosed | undefined => {
  const { tail } = parse(input)
  // An open token also encloses this semicolon.
  const sql = `${input.slice(tail)}\n;`
  const at = (offset: number, token: string) => ({ token, line: breaksIn(input.slice(0, tail + offset)) + 1 })
  const tokens = [...scan(sql)]
  const last = tokens.at(-1)
  if (last?.end !== sql.length) {
    const end = last?.end ?? 0
    const comments = [...sql.slice(end).matchAll(/--.*|\/\*[^]*?(?:\*\/|$)/g)]
    return at(end + (comments.at(-1)?.index ?? 0), "/*")
  }
  if (last.word !== ";") return at(strayQuote(sql, tokens, last).start, last.word.charAt(0))
  return [...statementsOf(sql)].at(-1)?.at(-1)?.word === ";" ? at(0, "CREATE TRIGGER") : undefined
}

/** Whether the input ends between two items, and not inside a statement, a string, a trigger or a comment. */
export const isComplete = (input: string): boolean => split(`${input}\n\0`).at(-1)?.text === "\0"
