import { assert, describe, it } from "@effect/vitest"
import { runInNewContext, runInThisContext } from "node:vm"
import * as HttpFailure from "../../src/shared/HttpFailure.ts"
import * as Realms from "../../src/shared/Realms.ts"

const realms = { "this realm": runInThisContext, "another realm": runInNewContext }

describe.each(Object.entries(realms))("a value of %s", (_, evaluate) => {
  it.each([
    ["new Error('full')", ["isError"]],
    ["new (class extends RangeError {})('full')", ["isError"]],
    ["new AggregateError([], 'full')", ["isError", "isAggregateError"]],
    ["Object.assign(new Error(), { name: 'AggregateError' })", ["isError"]],
    ["({ name: 'Error', message: 'full' })", ["isPlainObject"]],
    ["Object.create(null)", ["isPlainObject"]],
    ["[]", []],
    ["new Date()", []],
    ["'full'", []],
    ["null", []]
  ])("%s passes the guards %j", (source, expected) => {
    const guards = [Realms.isError, Realms.isAggregateError, Realms.isPlainObject]
    assert.deepStrictEqual(guards.filter((guard) => guard(evaluate(source))).map(({ name }) => name), expected)
  })

  it("has a message without the name of its class", () => {
    assert.strictEqual(Realms.messageOf(evaluate("new TypeError('full')")), "full")
  })

  it("proves that nothing was sent only if every address refused the connection", () => {
    const fetchError = (...syscalls: Array<string>) =>
      evaluate(`new TypeError("fetch failed", { cause: new AggregateError(
        ${JSON.stringify(syscalls)}.map((syscall) => Object.assign(new Error(), { syscall }))
      ) })`)
    assert.isTrue(HttpFailure.ofError(fetchError("connect", "connect")).isCertain)
    assert.isFalse(HttpFailure.ofError(fetchError("connect", "read")).isCertain)
  })
})
