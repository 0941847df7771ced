/** The schema of a queue, whose annotations connect it with its service and its worker. */
import type * as SchemaAST from "effect/SchemaAST"
import * as Table from "../../Table.ts"
import { fieldOf } from "../schema/ast/schemaAst.ts"
import * as FieldGuards from "../service/definition/fieldGuards.ts"
import * as FieldOperations from "../service/definition/fieldOperations.ts"
import { operationsOf, type Schemas } from "./exchange.ts"
import { guard } from "./guard.ts"
import * as Rows from "./queue.ts"
import { workerModel } from "./workerModel.ts"

interface Declared extends Schemas {
  readonly empty: () => Rows.Stored
}

const annotation = "effect-raft/outbox"

export const schemaOf = (schemas: Schemas) => {
  const stored = Rows.schemaOf(schemas.item)
  const empty = () => ({ rows: Table.empty(stored.fields.rows), lastId: 0, token: 0, round: 0, now: 0 })
  return stored.annotate({
    [FieldOperations.annotation]: operationsOf(schemas, workerModel),
    [FieldGuards.annotation]: guard,
    [annotation]: { ...schemas, empty } satisfies Declared
  })
}

/** The cast is safe: only `schemaOf` sets the annotation. */
export const find = (ast: SchemaAST.AST | undefined) => ast?.annotations?.[annotation] as Declared | undefined

/** The schemas of the queue in a field of a state, if that field is one. */
export const schemasAt = (state: SchemaAST.AST, field: string): Schemas | undefined =>
  find(state._tag === "Objects" ? fieldOf(state, field) : undefined)
