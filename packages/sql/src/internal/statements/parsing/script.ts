/** Splits a SQL string into its statements. SQLite itself compiles only the first statement of a string. */
import { scan, type Token } from "./scanner.ts"

export type Tokens = ReadonlyArray<Token>

const triggerPrefix = /^(?:explain (?:query plan )?)?create (?:temp |temporary )?trigger /

const wordsOf = (tokens: Tokens): string => tokens.map(({ word }) => word).join(" ")

/** Whether a semicolon after these tokens ends the statement. A trigger ends only after `; END`. */
const isComplete = (tokens: Tokens): boolean =>
  !triggerPrefix.test(`${wordsOf(tokens.slice(0, 6))} `) || wordsOf(tokens.slice(-2)) === "; end"

/** Yields the tokens of each statement, without the semicolon that ends it. */
export function* statementsOf(sql: string): Generator<Tokens, void> {
  let tokens: Array<Token> = []
  for (const token of scan(sql)) {
    if (token.word !== ";" || !isComplete(tokens)) tokens.push(token)
    else if (tokens.length > 0) {
      yield tokens
      tokens = []
    }
  }
  if (tokens.length > 0) yield tokens
}

const controls = [
  ["begin", /^begin(?: deferred| immediate| exclusive)?(?: transaction)?$/],
  ["commit", /^(?:commit|end)(?: transaction)?$/],
  ["rollback", /^rollback(?: transaction)?$/]
] as const

export type TransactionControl = typeof controls[number][0]

/** Recognizes a statement that starts or ends a transaction. */
export const transactionControlOf = (tokens: Tokens): TransactionControl | undefined => {
  // Ignore a name after `TRANSACTION`, as SQLite does.
  const isNamed = tokens.at(-2)?.word === "transaction" &&
    /^(?!to$)[a-z_'"`[\u0080-\uffff]/.test(tokens.at(-1)?.word ?? "")
  const words = wordsOf(tokens.slice(0, Math.min(4, tokens.length - Number(isNamed))))
  return controls.find(([, pattern]) => pattern.test(words))?.[0]
}
