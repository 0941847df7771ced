import { assert, it, vi } from "@effect/vitest"
import { Option, Result, Schema } from "effect"
import { inspect } from "node:util"
import * as FieldLoop from "../../../../src/internal/state/normalize/fieldLoop.ts"
import * as Normalize from "../../../../src/internal/state/normalize/normalize.ts"
import type { Accept } from "../../../../src/internal/state/normalize/stateRule.ts"

const withoutGeneration = <A>(run: () => A): A => {
  vi.stubGlobal("Function", new Proxy(Function, { construct: () => assert.fail("code generation is forbidden") }))
  try {
    return run()
  } finally {
    vi.unstubAllGlobals()
  }
}

const oddName = "\"]`${\\\n\u2028"

it("generates code for any field name, and loops if that is forbidden", () => {
  const field: FieldLoop.Field = {
    name: oddName,
    accept: () => "generated",
    normalize: (_before, _after, kept) => void (kept[oddName] = "looped")
  }
  const run = () => FieldLoop.make([field], {})({}, { [oddName]: 1 }, { invalid: undefined })[oddName]
  assert.deepStrictEqual([run(), withoutGeneration(run)], ["generated", "looped"])
})

const types = [
  Schema.Int,
  Schema.UndefinedOr(Schema.Number),
  Schema.optional(Schema.Date),
  Schema.optionalKey(Schema.Int),
  Schema.OptionFromOptionalKey(Schema.Int)
]

const outcomeOf = (accept: Accept, before: unknown, after: unknown): string => {
  const findings = { invalid: undefined }
  const kept = Result.try({ try: () => accept(before, after, findings), catch: String })
  return inspect([kept, findings], { depth: null, customInspect: false })
}

it.each(["a", "0", "__proto__", "toString", oddName])("normalizes the field %j alike in both ways", (name) => {
  const own = [undefined, 0, -0, 1.5, new Date(1), Option.some(1)].map((value) => ({ last: 1, [name]: value }))
  const structs: ReadonlyArray<unknown> = [undefined, { last: 2 }, Object.create({ last: 1, [name]: 0 }), ...own]
  for (const type of types) {
    const make = () => Normalize.make(Schema.Struct({ [name]: type, last: Schema.Int }).ast)
    const [generated, looped] = [make(), withoutGeneration(make)]
    for (const before of structs) {
      for (const after of structs) {
        assert.strictEqual(outcomeOf(generated, before, after), outcomeOf(looped, before, after))
      }
    }
  }
})
