/** Messages and attachments on a pipe, which may split them anywhere. */
import { assert, it } from "@effect/vitest"
import { Attachment } from "../../../src/internal/statements/protocol/attachment.ts"
import * as Frames from "../../../src/internal/workers/frames.ts"

it("an attachment arrives with its message, for every size of the pipe's chunks", () => {
  const bytes = Buffer.concat([
    Frames.encode("first"),
    ...Frames.encodeWith("pages", new Attachment([Buffer.from("\0\0\0\0one"), Buffer.from("two")])),
    ...Frames.encodeWith("end", new Attachment([Buffer.alloc(0)])),
    Frames.encode("last")
  ])
  for (let size = 1; size <= bytes.length; size++) {
    const received: Array<unknown> = []
    const decode = Frames.decoder((message, attachment) => received.push([message, attachment?.chunks.join("")]))
    for (let at = 0; at < bytes.length; at += size) decode(bytes.subarray(at, at + size))
    assert.deepStrictEqual(received, [
      ["first", undefined],
      ["pages", "\0\0\0\0onetwo"],
      ["end", ""],
      ["last", undefined]
    ])
  }
})

it("neither side copies an attachment", () => {
  const pages = Buffer.alloc(65_536)
  let received: Attachment | undefined
  const decode = Frames.decoder((_, attachment) => received = attachment)
  for (const { buffer, byteOffset, length } of Frames.encodeWith("pages", new Attachment([pages]))) {
    decode(Buffer.from(buffer, byteOffset, length))
  }
  assert.strictEqual(received?.chunks[0]?.buffer, pages.buffer)
})
