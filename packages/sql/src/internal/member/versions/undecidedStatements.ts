/** Remembers the statements that await a verdict, so that a member that loses a vote can name them. */
import { redact } from "../../statements/parsing/redaction.ts"
import type { LogCommand } from "../../statements/protocol/statement.ts"

const maxRemembered = 1000
const maxNamed = 5

/** How much of a statement is kept, in UTF-16 code units. */
const maxKept = 512

const comparison = "a comparison of all rows, after an earlier write has stored different values"

const textsOf = (command: LogCommand): ReadonlyArray<string> => {
  if ("steps" in command) return command.steps.map(({ sql }) => sql.slice(0, maxKept))
  return command.kind === "verify" || command.kind === "verifyRange" ? [comparison] : []
}

/** Redacting is too slow for every write, so it waits until a vote is lost. */
const describe = (text: string): string => text === comparison ? text : `\`${redact(text)}\``

export class UndecidedStatements {
  #statements: Array<{ readonly index: number; readonly text: string }> = []

  add(index: number, command: LogCommand): void {
    // Copy the text, because a V8 slice retains the whole statement.
    for (const text of new Set(textsOf(command))) {
      if (this.#statements.length < maxRemembered) this.#statements.push({ index, text: structuredClone(text) })
    }
  }

  forgetUpTo(decided: number): void {
    this.#statements = this.#statements.filter(({ index }) => index > decided)
  }

  /** Lists the statements up to entry `last`, without any values. Empty if none is known. */
  describeUpTo(last: number): string {
    const kept = new Set(this.#statements.filter(({ index }) => index <= last).map(({ text }) => text))
    const named = [...new Set([...kept].map(describe))]
    return [...named.slice(0, maxNamed), ...named.length > maxNamed ? [`${named.length - maxNamed} more`] : []]
      .join(" or ")
  }
}
