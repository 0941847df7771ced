/**
 * Generates removal mutants for a source file. Each removes a statement, a guard, an operand of a condition or a bound,
 * and should make a test fail.
 *
 * Code that only the type checker needs, or without which nothing runs, is skipped: those mutants would cost time and
 * find nothing.
 */
import { type ESTree, Visitor } from "vite"
import type { Module } from "../checks/syntax.ts"

/** One removal mutant. */
export interface Removal {
  readonly file: string
  /** The first and last line of the removed code. */
  readonly first: number
  readonly last: number
  /** The enclosing statement or expression that is rewritten. */
  readonly around: ESTree.Span
  readonly isStatement: boolean
  /** The source of `around` after the removal. */
  readonly without: string
  /** A description that completes the sentence "no test fails …". */
  readonly what: string
}

/** Records a removal that replaces the span `cut` within `around` with `replace`. */
type Add = (around: ESTree.Node, cut: ESTree.Span, replace: string, what: string) => void
type Source = (span: ESTree.Span) => string

/** `Effect` combinators that wrap their first argument or the piped effect, and can be removed. */
const combinators = new Set(
  "ensuring tap tapError tapCause tapDefect catch catchTag catchCause catchDefect onExit onError onInterrupt retry delay"
    .concat(" timeout timeoutOption timeoutOrElse uninterruptible interruptible ignore repeat forever")
    .split(" ")
)

/** Combinators that take no other arguments. */
const wrappers = /^(un)?interruptible|ignore|forever$/

/** Methods that drop or reorder the elements of a collection. */
const selections = new Set(["filter", "slice", "sort", "toSorted", "reverse", "toReversed", "trim"])

/**
 * Returns all removals of a file, outer ones before those nested in them. Top-level code is skipped. A comment
 * `Untested: reason`, or `Optimization: reason`, exempts its own line and the next one.
 */
export const removalsOf = (module: Module): ReadonlyArray<Removal> => {
  const exempt = exemptLines(module)
  const functions = bodiesOf(module)
  const found = new Map<string, Removal>()
  const source: Source = ({ end, start }) => module.text.slice(start, end)
  const add: Add = (around, cut, replace, what) => {
    const first = module.lineAt(cut.start)
    const last = module.lineAt(cut.end)
    const isInside = functions.some(({ end, start }) => start <= around.start && around.end <= end)
    if (exempt.has(first) || !isInside) return
    const without = source({ start: around.start, end: cut.start }) + replace +
      source({ start: cut.end, end: around.end })
    const isStatement = around.type.endsWith("Statement")
    const key = `${around.start} ${without}`
    if (!found.has(key)) found.set(key, { file: module.file, first, last, around, isStatement, without, what })
  }
  new Visitor({ ...statements(source, add), ...conditions(source, add), ...expressions(source, add) })
    .visit(module.program)
  return [...found.values()].toSorted(({ around: left }, { around: right }) =>
    left.start - right.start || right.end - left.end
  )
}

const bodiesOf = ({ program }: Module): ReadonlyArray<ESTree.Span> => {
  const bodies: Array<ESTree.Span> = []
  const note = ({ body }: { readonly body: ESTree.Node | null }) => void (body !== null && bodies.push(body))
  new Visitor({ ArrowFunctionExpression: note, FunctionExpression: note, FunctionDeclaration: note }).visit(program)
  return bodies
}

const exemptLines = ({ comments, text }: Module): ReadonlySet<number> => {
  const lines = text.split("\n")
  const isComment = (line: number) => lines[line - 1]?.trimStart().startsWith("//") === true
  const exempt = new Set<number>()
  for (const comment of comments) {
    if (!/^\s*(Untested|Optimization): /.test(comment.text)) continue
    let { line } = comment
    exempt.add(line)
    if (!isComment(line)) continue
    while (isComment(line)) line++
    exempt.add(line)
  }
  return exempt
}

/** Abbreviates source code to one short line for messages. */
const brief = (text: string): string => {
  const line = text.replaceAll(/\s+/g, " ")
  return `\`${line.length > 90 ? `${line.slice(0, 70)} … ${line.slice(-18)}` : line}\``
}

const statements = (source: Source, add: Add) => {
  const among = (body: ReadonlyArray<ESTree.Node>) => {
    for (const statement of body) {
      const isGuard = statement.type === "IfStatement" && statement.alternate === null
      const isLoop = /^(For|While)/.test(statement.type)
      const isAction = statement.type === "ExpressionStatement" && !isBoilerplate(source(statement))
      if (isGuard || isLoop || isAction) add(statement, statement, "", `without ${brief(source(statement))}`)
    }
  }
  return {
    BlockStatement: ({ body }: ESTree.BlockStatement) => among(body),
    SwitchCase: ({ consequent }: ESTree.SwitchCase) => among(consequent)
  }
}

/** Matches directives, `super` calls, simple field assignments and logging. */
const isBoilerplate = (statement: string): boolean =>
  /^(super\(|"|this\.#?\w+ = \w+$|(yield\* )?(Effect\.log|console\.))/.test(statement)

const conditions = (source: Source, add: Add) => {
  const inner = new Set<ESTree.Node>()
  const decide = (test: ESTree.Node) => {
    // The operands of a logical expression are removed individually.
    if (test.type === "LogicalExpression" || needsTypes(source(test))) return
    for (const constant of ["true", "false"]) {
      add(test, test, constant, `when ${brief(source(test))} is always ${constant}`)
    }
  }
  return {
    LogicalExpression: (node: ESTree.LogicalExpression) => {
      if (inner.has(node) || node.operator === "??") return
      const parts = partsOf(node, inner)
      for (const [index, part] of parts.entries()) {
        const before = parts[index - 1]
        const after = parts[index + 1]
        // Keep guards such as `x !== undefined && x.y` and `"y" in x && x.y`, which the next operand needs.
        if (after !== undefined && (needsTypes(source(part)) || isLookedUp(source(part), source(after)))) continue
        // Substitute the neutral value instead of deleting, because operand spans exclude parentheses.
        if (before !== undefined || after !== undefined) {
          add(node, part, node.operator === "&&" ? "true" : "false", `without the condition ${brief(source(part))}`)
        }
      }
    },
    IfStatement: ({ alternate, test }: ESTree.IfStatement) => {
      if (alternate !== null) decide(test)
    },
    ConditionalExpression: ({ test }: ESTree.ConditionalExpression) => decide(test),
    ArrowFunctionExpression: ({ body }: ESTree.ArrowFunctionExpression) => {
      if (body.type === "BinaryExpression" && /^([=!]==|[<>]=?)$/.test(body.operator)) decide(body)
    }
  }
}

/** The operands of `a && b && c`. */
const partsOf = (node: ESTree.LogicalExpression, inner: Set<ESTree.Node>): ReadonlyArray<ESTree.Node> => {
  const { left, operator, right } = node
  if (left.type !== "LogicalExpression" || left.operator !== operator) return [left, right]
  inner.add(left)
  return [...partsOf(left, inner), right]
}

/** Whether a condition narrows a type that the following code relies on. */
const needsTypes = (condition: string): boolean =>
  /([!=]== (undefined|null)$|^typeof | instanceof |_tag [!=]== )/.test(condition)

/** Whether a condition only tests for a field that the next one reads. */
const isLookedUp = (condition: string, next: string): boolean => {
  const [, field, object] = /^"(\w+)" in (\S+)$/.exec(condition) ?? []
  return field !== undefined && next.includes(`${object}.${field}`)
}

const expressions = (source: Source, add: Add) => ({
  CallExpression: (call: ESTree.CallExpression) => {
    const { arguments: args, callee } = call
    if (callee.type !== "MemberExpression" || callee.property.type !== "Identifier") return
    const { object, property: { name } } = callee
    const [first, second] = args
    const isBound = /^Math\.(min|max)$/.test(source(callee)) && args.every(({ type }) => type !== "SpreadElement")
    if (isBound && first !== undefined && second !== undefined && args.length === 2) {
      add(call, call, source(first), `without the bound ${brief(source(second))}`)
      add(call, call, source(second), `without the bound ${brief(source(first))}`)
    }
    if (source(object) === "Effect" && combinators.has(name) && first !== undefined) {
      const isWhole = args.length > 1 || wrappers.test(name)
      if (isWhole) add(call, call, source(first), `without \`Effect.${name}\` in ${brief(source(call))}`)
    }
    if (selections.has(name) && !source(object).includes("?.")) {
      add(call, { start: object.end, end: call.end }, "", `without \`.${name}\` in ${brief(source(call))}`)
    }
    if (name === "pipe") stages(call, source, add)
  },
  /** Removes properties that override a spread: `{ ...state, leader: undefined }`. */
  ObjectExpression: (node: ESTree.ObjectExpression) => {
    const spread = node.properties.findIndex(({ type }) => type === "SpreadElement")
    for (const [index, property] of node.properties.entries()) {
      const before = node.properties[index - 1]
      if (spread < 0 || index <= spread || before === undefined) continue
      add(node, { start: before.end, end: property.end }, "", `without ${brief(source(property))}`)
    }
  },
  BinaryExpression: (node: ESTree.BinaryExpression) => {
    if (!/^[+-]$/.test(node.operator) || source(node.right) !== "1") return
    add(
      node,
      { start: node.left.end, end: node.end },
      "",
      `without \`${node.operator} 1\` after ${brief(source(node.left))}`
    )
  }
})

/** Removes combinators from a pipe. */
const stages = (call: ESTree.CallExpression, source: Source, add: Add): void => {
  for (const stage of call.arguments) {
    const name = /^Effect\.(\w+)/.exec(source(stage))?.[1] ?? ""
    if (combinators.has(name)) add(call, stage, "(same) => same", `without ${brief(source(stage))}`)
  }
}
