import { assert, it } from "@effect/vitest"
import type { Response } from "../../../../src/internal/remote/protocol/clientMessages.ts"
import { readSole, write } from "../../../../src/internal/remote/protocol/responseText.ts"
import { hashOfReply } from "../../../../src/internal/remote/protocol/resultHash.ts"
import { JsonText } from "../../../../src/internal/schema/codec/text/jsonText.ts"

/** It resembles a response, so that a reader could mistake a part of it for the envelope. */
const result = { seen: 1, hash: "inner", outcomes: [{ ok: "é\"" }] }

class Unparsed extends JsonText {
  override toJSON(): never {
    throw new Error("the text was parsed")
  }
}

const text = new Unparsed(JSON.stringify(result))

it.each<(ok: unknown) => Response>([
  (ok) => ({ outcomes: [{ ok }, { ok: undefined }, { refused: 1 }, { ok }], seen: 1 }),
  (ok) => ({
    any: [[0, { outcomes: [{ ok }] }], [1, { changes: [] }], [2, { outcomes: [{ ok }], hash: "h" }]],
    seen: 1
  })
])("response %# has the same JSON with a result as text", (responseOf) => {
  assert.deepStrictEqual(JSON.parse(write(responseOf(text))), JSON.parse(JSON.stringify(responseOf(result))))
})

it("a result has the same hash as text", () => {
  assert.strictEqual(hashOfReply({ ok: text }), hashOfReply({ ok: result }))
})

it.each([{}, { members: [{ id: ",\"outcomes\":[{\"ok\":", address: "" }] }])(
  "a sole result stays text after %j",
  (head) => {
    const responseOf = (ok: unknown): Response => ({ ...head, outcomes: [{ ok }], hash: "h", seen: 2 })
    assert.deepStrictEqual(readSole(write(responseOf(text))), responseOf(new JsonText(text.text)))
    assert.deepStrictEqual(readSole(write(responseOf(result))), responseOf(result))
  }
)
