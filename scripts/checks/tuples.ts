/** Finds tuples of unrelated names, such as `const [a, b] = [x, y]`, whose reader must pair them by position. */
import { type ESTree, Visitor } from "vite"
import type { Module } from "./syntax.ts"

const message = "a tuple pairs names with values by position: declare or assign each name in its own statement"

/** A swap may stay, and so may a tuple with a spread, whose values have no fixed positions. */
export const tuplesOfNames = ({ lineAt, program, text }: Module): ReadonlyArray<readonly [number, string]> => {
  const found: Array<readonly [number, string]> = []
  const sorted = (elements: ReadonlyArray<ESTree.Span | null>): string =>
    elements.map((each) => each === null ? "" : text.slice(each.start, each.end)).toSorted().join()
  const check = (names: ESTree.BindingPattern | ESTree.AssignmentTarget, value: ESTree.Expression | null): void => {
    const values = value?.type === "TSAsExpression" ? value.expression : value
    if (names.type !== "ArrayPattern" || values?.type !== "ArrayExpression") return
    const hasSpread = values.elements.some((each) => each?.type === "SpreadElement")
    const isSwap = sorted(names.elements) === sorted(values.elements)
    if (!hasSpread && !isSwap) found.push([lineAt(names.start), message])
  }
  new Visitor({
    VariableDeclarator: ({ id, init }) => check(id, init),
    AssignmentExpression: ({ left, right }) => check(left, right)
  }).visit(program)
  return found
}
