/** A transaction that has not come to its end. */
import { isDeepStrictEqual } from "node:util"
import type { Command, Request, Step } from "../protocol/statement.ts"

/** What was said in a transaction so far. */
export interface Conversation {
  readonly steps: ReadonlyArray<Step>
  /** All answers were right after the entry with this index. */
  readonly base: number
  readonly ignoresForeignKeys: boolean
}

/** Whether two statements are one. The seed should say so, and a program outside could send it twice. */
const isSame = (one: Request, other: Request | undefined): boolean =>
  one.seed === other?.seed && one.sql === other.sql && one.at === other.at && one.form === other.form &&
  one.bigints === other.bigints && isDeepStrictEqual(one.params, other.params)

/** A transaction as a node tries it. */
export class OpenTransaction implements Conversation {
  readonly steps: Array<Step>
  readonly ignoresForeignKeys: boolean
  base: number

  constructor({ base, ignoresForeignKeys, steps }: Conversation) {
    this.steps = [...steps]
    this.base = base
    this.ignoresForeignKeys = ignoresForeignKeys
  }

  /** Whether the command is this transaction. With another base, other nodes would compare what the program saw. */
  is({ base, ignoresForeignKeys, steps }: Command): boolean {
    const isTried = (step: Step, place: number) => step.saw !== undefined && isSame(step, this.steps[place])
    return base === this.base && ignoresForeignKeys === this.ignoresForeignKeys &&
      steps.length === this.steps.length && steps.every(isTried)
  }
}

/** Another transaction has changed the answer to `question`, which a program had seen. */
export class Lost extends Error {
  readonly question: string
  constructor(question: string) {
    super(`another transaction has changed the answer to: ${question}`)
    this.question = question
  }
}

/** Names a statement in an error, with its parameters. */
export const questionOf = ({ params, sql }: Request): string => {
  const values = params.map((value) => value instanceof Uint8Array ? `${value.length} bytes` : String(value))
  return `${sql.trim()} [${values.join(", ")}]`.slice(0, 300)
}
