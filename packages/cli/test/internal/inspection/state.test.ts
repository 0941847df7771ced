import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Replicated, Table } from "effect-raft"
import { runOver } from "../../SqlNodes.ts"
import * as WorkCluster from "../work/WorkCluster.ts"
import * as Shop from "./Shop.ts"

const orders = ["shop/Orders", "orders"]

it.effect("the printed commands page through a range", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { transport } = yield* Shop.make(["-a", "-a", "b", "-a", "-a", "-a", "-a"])
    const range = ["--start=-a", "--start", "2026-03-02", "--end=-a", "--end", "2026-03-07"]
    let args: ReadonlyArray<string> | undefined = [...orders, "--index", "byCustomer", ...range, "--reverse"]
    args = [...args, "--limit", "3", "--show-secrets", "--nodes", "n1=n1:1"]
    const pages: Array<string> = []
    while (args !== undefined) {
      const { err, out }: { err: string; out: string } = yield* runOver(transport, "state", ...args)
      assert.strictEqual(err, "")
      pages.push(Array.from(out.matchAll(/^ +(\d+) .*SPRING/gm), ([, key]) => key).join())
      args = /effect-raft state (.*)/.exec(out)?.[1]?.split(" ")
    }
    assert.deepStrictEqual(pages, ["6,5,4", "2"])
  })))

it.effect("no output has control characters or secrets, and JSON keeps the text", () =>
  WorkCluster.run(Effect.gen(function*() {
    const text = "a\u001b[2J\u009b\u202e\r\nb"
    const { cli } = yield* Shop.make([text, text])
    const search = ["--index", "byCustomer", "--prefix", text, "--limit", "1"]
    for (const args of [[], ["--json"], ["1"], ["1", "customer"], ["1", text], search]) {
      const { err, out } = yield* cli("state", ...orders, ...args)
      assert.include(out + err, "\\u009b")
      assert.notMatch(out + err, /[^\P{Cc}\n]|\p{Bidi_Control}|SPRING/u)
    }
    assert.strictEqual(JSON.parse((yield* cli("state", ...orders, "1", "customer", "--json")).out).value, text)
  })))

it.effect("a wrong request is rejected with its cause", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli } = yield* Shop.make(["ada"])
    const cases = [
      [/shop\/Orders/, "shop/Order"],
      [/orders/, "shop/Orders", "ordres"],
      [/byCustomer/, ...orders, "--index", "byCustomr"],
      [/99/, ...orders, "99"],
      [/limit/, ...orders, "--limit", "1001"],
      [/a start and an end/, ...orders, "--prefix", "1"],
      [/start and the end/, ...orders, "--index", "byCustomer", "--prefix", "ada", "--start", "2026-03-01"],
      [/cursor/, ...orders, "--cursor", "x"],
      [/n1, n2, n3/, ...orders, "--from", "n9"]
    ] as const
    for (const [message, ...args] of cases) {
      const { code, err, out } = yield* cli("state", ...args)
      assert.match(err, message)
      assert.deepStrictEqual([code, out], [2, ""], err)
    }
  })))

it.effect("during a rolling deploy, the one member with a new index serves it", () =>
  WorkCluster.run(Effect.gen(function*() {
    const layerWith = (index: string) => {
      const state = Table.schema(Schema.Int, Schema.String, { indexes: { [index]: (name: string) => [name] } })
      class Names extends Replicated.Service<Names>()("app/Names", { state, commands: {}, queries: {} }) {}
      return Names.toLayer(Table.fromIterable(state, [[1, "ada"]]), {})
    }
    const { cli, n1 } = yield* WorkCluster.make((options) => layerWith(`of-${options.id}`)(options))
    for (const index of ["of-n1", "of-n2", "of-n3"]) {
      assert.include((yield* cli("state", "app/Names", "--index", index)).out, "ada")
    }
    yield* n1.stop
    const { code, err } = yield* cli("state", "app/Names", "99")
    assert.deepStrictEqual([code, err.match(/99/g)?.length], [2, 1], err)
  })))

it.effect("a read needs a quorum", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli, n1, n2 } = yield* Shop.make(["ada"])
    yield* n1.stop
    assert.strictEqual((yield* cli("state", "shop/Orders", "nextId")).out, "2")
    yield* n2.stop
    const { code, err } = yield* cli("state", "shop/Orders", "nextId")
    assert.match(err, /No member served the request.\n +n1 .*\n +n2 .*\n +n3 /)
    assert.strictEqual(code, 1)
  })))

it.effect("names the option that forbids a read", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli } = yield* Shop.make(["ada"], { allowsRemoteChanges: false })
    const { code, err } = yield* cli("state", ...orders)
    assert.include(err, "allowsRemoteChanges")
    assert.strictEqual(code, 2)
  })))
