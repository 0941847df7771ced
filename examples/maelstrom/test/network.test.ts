import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"
import * as Json from "../src/Json.ts"
import { Lines } from "../src/Lines.ts"
import * as Message from "../src/Message.ts"
import * as Network from "../src/Network.ts"

/** A network endpoint, and its output. */
const endpoint = () => {
  const written: Array<Message.Message> = []
  const warnings: Array<string> = []
  const write = (line: string): boolean => {
    const message = Message.parse(line)
    if (message !== undefined) written.push(message)
    return message !== undefined
  }
  const network = Network.make({ write, warn: (warning) => warnings.push(warning) })
  return { network, written, warnings }
}

const from = (src: string, body: Message.Body, dest = "n1") => Message.print({ src, dest, body })

const codes = (written: ReadonlyArray<Message.Message>) => written.map(({ body }) => body["code"])

describe("a line", () => {
  it("that is not a message is logged and gets no reply", () => {
    const { warnings, network, written } = endpoint()
    const lines = [
      "",
      "x",
      "{",
      "null",
      "[]",
      "1",
      `"a"`,
      "{}",
      `{"src":"c1","dest":"n1"}`,
      `{"src":1,"dest":"n1","body":{}}`
    ]

    for (const line of [...lines, `{"src":"c1","dest":"n1","body":[]}`, "[".repeat(300_000)]) network.receive(line)

    assert.deepStrictEqual(written, [])
    assert.strictEqual(warnings.length, 12)
    assert.isTrue(warnings.every(({ length }) => length < 300))
  })

  it("with a malformed body gets error 12 if it has a msg_id", () => {
    const { network, written } = endpoint()

    network.receive(from("c1", { msg_id: 1 }))
    network.receive(from("c1", { msg_id: 2, type: 7 }))
    network.receive(from("c1", { msg_id: 3, type: "read", in_reply_to: "x" }))
    network.receive(from("c1", { msg_id: "4", type: "read" }))
    network.receive(from("c1", { msg_id: 1.5, type: "read" }))
    network.receive(from("c1", {}))

    assert.deepStrictEqual(codes(written), [12, 12, 12])
    assert.deepStrictEqual(written.map(({ body }) => body["in_reply_to"]), [1, 2, 3])
    assert.isTrue(written.every(({ dest, src }) => src === "n1" && dest === "c1"))
  })

  it("of a type without a listener gets error 10, or 11 if the listener is not registered yet", () => {
    const { network, written } = endpoint()

    for (const type of ["echo", "read", "write", "cas", "__proto__"]) network.receive(from("c1", { msg_id: 1, type }))
    network.receive(from("c1", { type: "echo" }))

    assert.deepStrictEqual(codes(written), [10, 11, 11, 11, 10])
  })

  it.effect("for another node is ignored once the node has its ID", () =>
    Effect.gen(function*() {
      const { network } = endpoint()
      const received: Array<unknown> = []
      yield* network.listen("read", ({ body }) => received.push(body["msg_id"]))

      network.receive(from("c1", { type: "read", msg_id: 1 }, "n2"))
      network.claim("n1")
      network.receive(from("c1", { type: "read", msg_id: 2 }, "n2"))
      network.receive(from("c1", { type: "read", msg_id: 3 }))

      assert.deepStrictEqual(received, [1, 3])
    }))

  it("of arbitrary bytes never crashes the node", () => {
    const { network } = endpoint()
    const random = new SeededRandom(3)
    const good = from("c1", { type: "read", msg_id: 1, key: [1, { a: "b" }], in_reply_to: 2 })
    for (let round = 0; round < 5000; round++) {
      const bytes = Buffer.from(good)
      for (let count = random.between(0, 4); count > 0; count--) {
        bytes[random.between(0, bytes.length)] = random.between(0, 256)
      }

      network.receive(bytes.toString())
    }
  })
})

describe("bytes", () => {
  const cut = (chunks: ReadonlyArray<string>, maxBytes?: number) => {
    const found: Array<string> = []
    const lines = new Lines(maxBytes)
    for (const chunk of chunks) lines.push(Buffer.from(chunk, "latin1"), (line) => found.push(line))
    return found
  }

  it("are split into lines regardless of chunk boundaries", () => {
    const text = Buffer.from(`{"a":"ü"}\n\n  \r\nb\r\nc\n`).toString("latin1")

    for (let size = 1; size <= text.length; size++) {
      const chunks = Array.from(
        { length: Math.ceil(text.length / size) },
        (_, n) => text.slice(n * size, n * size + size)
      )
      assert.deepStrictEqual(cut(chunks), [`{"a":"ü"}`, "b", "c"])
    }
    assert.deepStrictEqual(cut(["a\nrest"]), ["a"])
  })

  it("of an oversized line are dropped, without affecting other lines", () => {
    assert.deepStrictEqual(cut(["1234\n12345\n123", "45\nab", "\n"], 4), ["1234", "ab"])
  })
})

describe("the canonical JSON of a value", () => {
  it("is equal exactly for equal values", () => {
    const same = [`{"a":1,"b":[{}, null]}`, `{"b": [{},null], "a": 1.0}`]
    const others = [
      `{"a":1,"b":[null,{}]}`,
      `{"a":"1","b":[{},null]}`,
      `{"b":[{},null]}`,
      `{"__proto__":1}`,
      `[]`,
      `{}`
    ]

    const encodings = [...same, ...others].map((json) => Json.print(JSON.parse(json)))

    assert.strictEqual(encodings[0], encodings[1])
    assert.strictEqual(new Set(encodings).size, 1 + others.length)
    assert.deepStrictEqual(JSON.parse(encodings[1] ?? ""), JSON.parse(same[0] ?? ""))
  })

  it("is undefined for values that are nested too deeply", () => {
    const nested = (depth: number) => JSON.parse("[".repeat(depth) + "]".repeat(depth))

    assert.isDefined(Json.print(nested(Json.maxDepth)))
    assert.isUndefined(Json.print(nested(Json.maxDepth + 1)))
    assert.isUndefined(Json.print(nested(100_000)))
  })
})
