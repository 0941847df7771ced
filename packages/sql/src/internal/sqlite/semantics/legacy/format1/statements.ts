/** How format version 1 classifies, rejects and runs statements. */
import * as Realms from "effect-raft/shared/Realms"
import { afterWith, kinds, memoize, type StatementKind } from "../../../../statements/parsing/statementKind.ts"
import { isEmpty, tokenize } from "../../../../statements/parsing/tokenizer.ts"
import type { Connection } from "../../atomicWrite.ts"
import { emptyDenial, explainDenial } from "../../textRules.ts"
import { clockDenial } from "../../unsupportedSchema.ts"
import { dependsOnTime } from "./timeDependentSchema.ts"

/** Pragmas that are stored in the database. A value may follow `=` or be in parentheses. */
const isStored = /^(?:application_id|encoding|user_version)$/

/** Classifies a statement, and misclassifies some syntax. */
export const kindOf = memoize((sql): StatementKind => {
  const tokens = tokenize(sql)
  const { value: word = "" } = tokens.next()
  if (word === "with") return afterWith(tokens)
  if (word !== "pragma") return kinds[word] ?? "schema"
  const rest = [...tokens]
  return rest.includes("=") || rest.includes("(") && rest.some((token) => isStored.test(token)) ? "schema" : "read"
})

/** Throws if the SQL of a logged statement breaks a rule. */
export const rejectText = (sql: string): void => {
  const [first, second] = tokenize(sql)
  if (first === "explain" && second !== "query") throw new Error(explainDenial)
  if (kindOf(sql) !== "schema") return
  if (isEmpty(sql)) throw new Error(emptyDenial)
  if (dependsOnTime(sql)) throw new Error(clockDenial)
}

const savepoint = "effect_raft_statement"

/** Runs a statement with `RETURNING`, and rolls it back if a returned integer is too large for JavaScript. */
export const returning = <A>({ control, isTransaction }: Connection, run: () => A): A => {
  control(`SAVEPOINT ${savepoint}`)
  try {
    const rows = run()
    if (isTransaction()) control(`RELEASE ${savepoint}`)
    return rows
  } catch (error) {
    if (isTransaction()) {
      if (!(Realms.isError(error) && "errcode" in error)) control(`ROLLBACK TO ${savepoint}`)
      control(`RELEASE ${savepoint}`)
    }
    throw error
  }
}
