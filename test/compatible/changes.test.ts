/** A new state is tested only where it has changed. The verdict is that on the whole state. */
import { assert, it } from "@effect/vitest"
import { HashMap, Option, type SchemaAST } from "effect"
import { inspect } from "node:util"
import { type Check, make } from "../../packages/raft/src/internal/service/legacy/stateCheck.ts"
import * as Seeds from "../../packages/raft/test/Seeds.ts"
import { type Random, randomOf, schemaOf, valueOf } from "./RandomStates.ts"

/** The previous state for a check of the whole state. */
const noState = Symbol("noState")

const isObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype

/** Returns a copy in which one part is another one, or the last member is missing. All else is the same. */
const changed = (ast: SchemaAST.AST, value: unknown, random: Random): unknown => {
  const other = (type: SchemaAST.AST | undefined, part: unknown) =>
    type === undefined ? part : random(2) === 0 ? valueOf(type, random) : changed(type, part, random)
  if (ast._tag === "Objects" && isObject(value)) {
    const fields = [...ast.propertySignatures, ...ast.indexSignatures.map(({ type }) => ({ name: "k1", type }))]
    const { name = "", type } = fields[random(fields.length)] ?? {}
    return { ...value, [name]: other(type, Reflect.get(value, name)) }
  }
  if (ast._tag === "Arrays" && Array.isArray(value)) {
    const place = random(value.length + 1)
    return value.toSpliced(
      place,
      random(2),
      ...random(4) === 0 ? [] : [other(ast.elements[place] ?? ast.rest[0], value[place])]
    )
  }
  const [first, second] = ast._tag === "Declaration" ? ast.typeParameters : []
  if (HashMap.isHashMap(value)) return HashMap.set(value, `k${random(4)}`, other(second, undefined))
  if (Option.isOption(value)) return Option.some(other(first, undefined))
  return valueOf(ast, random)
}

const verdict = (check: Check, before: unknown, after: unknown) => {
  const said = new Set<string>()
  const fault = check(before, after, (why) => said.add(why))
  return { fault, said: [...said].sort() }
}

it.each(Seeds.several(1, 20))("a change is judged as the whole state would be, seed %i", (seed) => {
  const random = randomOf(seed)
  const counts = { kept: 0, refused: 0 }
  for (let round = 0; round < 100; round++) {
    const { ast } = schemaOf(random)
    const check = make(ast)
    let before = valueOf(ast, random)
    for (let step = 0; step < 20; step++) {
      const whole = verdict(check, noState, before)
      if (whole.fault !== undefined || whole.said.length > 0) {
        before = valueOf(ast, random)
        continue
      }
      const after = changed(ast, before, random)
      // A field that is undefined counts as one that was not there before. The releases judge it so.
      if (inspect([before, after], { depth: 12 }).includes("undefined")) break
      const found = verdict(check, before, after)
      assert.deepStrictEqual(found, verdict(check, noState, after), `round ${round}: ${inspect([before, after])}`)
      if (found.fault === undefined && before !== after) counts.kept++
      else if (found.fault !== undefined) counts.refused++
      before = after
    }
  }
  assert.isAbove(Math.min(counts.kept, counts.refused), 60, JSON.stringify(counts))
})
