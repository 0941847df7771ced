/**
 * Rejects a large integer in the result of `jsonArrayFrom`, `jsonObjectFrom` or `jsonBuildObject`. A plugin or the
 * application parses that result later, out of the driver's reach, and would round the integer.
 */
import * as Predicate from "effect/Predicate"
import { AliasNode, IdentifierNode, type OperationNode, RawNode } from "kysely"
import { mayHoldLargeInteger, parseExactly } from "../values/largeIntegers.ts"

const isNode = (value: unknown): value is OperationNode => Predicate.hasProperty(value, "kind")

/** A node and its descendants, without the application's parameters. */
const nodesOf = (value: unknown): ReadonlyArray<OperationNode> => {
  if (Array.isArray(value)) return value.flatMap(nodesOf)
  if (!isNode(value) || value.kind === "ValueNode" || value.kind === "PrimitiveValueListNode") return []
  return [value, ...nodesOf(Object.values(value))]
}

const helperStart = "json_object("

const isHelper = (node: OperationNode): boolean =>
  RawNode.is(node) && node.sqlFragments[0]?.endsWith(helperStart) === true

/** The aliases of the helpers at every depth. */
const helperColumnsOf = (query: OperationNode | undefined): ReadonlyArray<string> =>
  nodesOf(query).flatMap((node) =>
    AliasNode.is(node) && IdentifierNode.is(node.alias) && nodesOf(node.node).some(isHelper) ? [node.alias.name] : []
  )

/** `CamelCasePlugin` renames aliases, but not the keys of JSON. */
const folded = (name: string): string => name.replaceAll("_", "").toLowerCase()

const check = (columns: ReadonlyArray<string>, column: string, value: unknown): void => {
  if (typeof value === "bigint") {
    throw new RangeError(
      `the JSON field "${column}" contains the integer ${value}, which JSON.parse would round. ` +
        `Select that integer as text, with eb.cast(column, "text")`
    )
  }
  // SQLite may return the result of a nested helper as a string.
  const isHelperResult = mayHoldLargeInteger(value) && columns.some((each) => folded(each) === folded(column))
  if (isHelperResult) parseExactly(value, (each, key) => check(columns, key, each))
}

export const checkIntegers = (sql: string, query: OperationNode | undefined, rows: unknown): void => {
  if (!Array.isArray(rows) || !sql.includes(helperStart)) return
  const columns = helperColumnsOf(query)
  for (const column of columns) {
    for (const row of rows) if (typeof row[column] === "string") check(columns, column, row[column])
  }
}
