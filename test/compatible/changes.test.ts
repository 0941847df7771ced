/** Tests that the incremental state check, which inspects only what changed, agrees with a check of the whole state. */
import { assert, it } from "@effect/vitest"
import { HashMap, Option, type SchemaAST } from "effect"
import { inspect } from "node:util"
import { type Check, make } from "../../packages/raft/src/internal/state/legacy/stateCheck.ts"
import * as Seeds from "../fixtures/Seeds.ts"
import { type Random, randomOf, schemaOf, valueOf } from "./RandomStates.ts"

/** The previous state for a check of the whole state. */
const noState = Symbol("noState")

const isObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype

/** Returns a copy with one part replaced, added or removed. Everything else is shared with the original. */
const changed = (ast: SchemaAST.AST, value: unknown, random: Random): unknown => {
  const other = (type: SchemaAST.AST | undefined, part: unknown) =>
    type === undefined ? part : random(2) === 0 ? valueOf(type, random) : changed(type, part, random)
  if (ast._tag === "Objects" && isObject(value)) {
    const fields = [...ast.propertySignatures, ...ast.indexSignatures.map(({ type }) => ({ name: "k1", type }))]
    const { name = "", type } = fields[random(fields.length)] ?? {}
    return { ...value, [name]: other(type, Reflect.get(value, name)) }
  }
  if (ast._tag === "Arrays" && Array.isArray(value)) {
    const index = random(value.length + 1)
    return value.toSpliced(
      index,
      random(2),
      ...random(4) === 0 ? [] : [other(ast.elements[index] ?? ast.rest[0], value[index])]
    )
  }
  const [first, second] = ast._tag === "Declaration" ? ast.typeParameters : []
  if (HashMap.isHashMap(value)) return HashMap.set(value, `k${random(4)}`, other(second, undefined))
  if (Option.isOption(value)) return Option.some(other(first, undefined))
  return valueOf(ast, random)
}

const verdict = (check: Check, before: unknown, after: unknown) => {
  const warnings = new Set<string>()
  const error = check(before, after, (why) => warnings.add(why))
  return { error, warnings: [...warnings].sort() }
}

it.each(Seeds.several(1, 20))(
  "checking a change gives the same result as checking the whole state, seed %i",
  (seed) => {
    const random = randomOf(seed)
    const counts = { accepted: 0, rejected: 0 }
    for (let round = 0; round < 100; round++) {
      const { ast } = schemaOf(random)
      const check = make(ast)
      let before = valueOf(ast, random)
      for (let step = 0; step < 20; step++) {
        const whole = verdict(check, noState, before)
        if (whole.error !== undefined || whole.warnings.length > 0) {
          before = valueOf(ast, random)
          continue
        }
        const after = changed(ast, before, random)
        // Like released versions, the check treats a field that is undefined as previously absent.
        if (inspect([before, after], { depth: 12 }).includes("undefined")) break
        const found = verdict(check, before, after)
        assert.deepStrictEqual(found, verdict(check, noState, after), `round ${round}: ${inspect([before, after])}`)
        if (found.error === undefined && before !== after) counts.accepted++
        else if (found.error !== undefined) counts.rejected++
        before = after
      }
    }
    assert.isAbove(Math.min(counts.accepted, counts.rejected), 60, JSON.stringify(counts))
  }
)
