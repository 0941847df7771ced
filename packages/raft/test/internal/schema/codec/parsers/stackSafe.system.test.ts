/** Tests recursive parsers as on Effect 4.1.0, where no global symbol marks the result for an unchanged input. */
import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { promisify } from "node:util"

const program = `
  const globalSymbol = Symbol.for
  Symbol.for = (key) => key === "effect/schema/parser/missing" ? Symbol() : globalSymbol(key)
  const Schema = await import("effect/Schema")
  const { decoder } = await import("../../../../../src/internal/schema/codec/parsers/compiledParsers.ts")
  const List = Schema.Union([Schema.String, Schema.Struct({ next: Schema.optionalKey(Schema.suspend(() => List)) })])
  const decode = decoder(List)
  console.log([1, 32, 33, 8192].map((length) => {
    let list = decode(Array.from({ length }).reduce((next) => ({ next }), "leaf"))
    let count = 0
    for (; typeof list === "object"; count++) list = list.next
    return count + " " + list
  }).join())
`

it("a recursive parser keeps a leaf at any depth", async () => {
  const args = ["--input-type=module", "--eval", program]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname, timeout: 50_000 })
  assert.strictEqual(stdout.trim(), "1 leaf,32 leaf,33 leaf,8192 leaf")
})
