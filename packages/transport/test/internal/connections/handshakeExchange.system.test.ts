/** Tests the handshake frame by frame, from the side of the accepting node `m`. */
import { headerBytes, Kind } from "@effect-raft/transport/Frame"
import * as Handshake from "@effect-raft/transport/Handshake"
import { assert, describe, it } from "@effect/vitest"
import { Redacted, Result } from "effect"
import { X509Certificate } from "node:crypto"
import { type Certificate, Introduction } from "../../../src/internal/connections/handshakeExchange.ts"
import { WireError } from "../../../src/internal/wire/wireError.ts"
import { Authority } from "../../Certificates.ts"
import { someHello } from "../../RawPeer.ts"

const identity = {
  cluster: "test",
  node: "m",
  incarnation: 1,
  attributes: {},
  protocols: Handshake.protocols,
  session: 1,
  secrets: [Redacted.make("what all of them know")],
  isSecretOptional: true
}

const helloOf = (sent: Partial<Handshake.Hello> = {}) =>
  Handshake.encodeHello({ ...someHello, ...sent }).subarray(headerBytes)

/** Starts a handshake. `sent` collects the payloads of the frames that `m` sends. */
const start = (certificate?: Certificate) => {
  const sent: Array<Buffer> = []
  const send = (frame: ReadonlyArray<Uint8Array>) => void sent.push(Buffer.concat(frame).subarray(headerBytes))
  return { introduction: new Introduction(identity, undefined, certificate, send), sent }
}

describe("the accepting node", () => {
  it("accepts frames only in the expected order", () => {
    const isMalformed = (introduction: Introduction, kind: number, payload: Buffer) =>
      assert.instanceOf(introduction.take(kind, payload), WireError)
    const proving = { hasSecret: true, canProve: true }

    for (const kind of [Kind.proof, Kind.ping, Kind.message]) isMalformed(start().introduction, kind, helloOf(proving))
    isMalformed(start().introduction, Kind.hello, Buffer.from("GET / HTTP/1.1"))
    for (const kind of [Kind.hello, Kind.ping, Kind.message]) {
      const { introduction } = start()
      assert.isUndefined(introduction.take(Kind.hello, helloOf(proving)))
      isMalformed(introduction, kind, helloOf(proving))
    }
  })

  it("reports in its hello whether proofs will be exchanged", () => {
    for (const canProve of [true, false]) {
      const { introduction, sent } = start()
      const known = introduction.take(Kind.hello, helloOf({ canProve }))
      const [own = known !== undefined && "welcome" in known ? known.welcome?.[0]?.subarray(headerBytes) : undefined] =
        sent
      const decoded = Handshake.decodeHello(Buffer.from(own ?? ""))
      assert.strictEqual(Result.isSuccess(decoded) && decoded.success.hasSecret, canProve)
    }
  })

  it("rejects a peer with no certificate, or with one for another ID", () => {
    const { certificate } = new Authority("test").issue({ name: "a", alternatives: ["a"] })
    const detailOf = (presented: Certificate, sent: Partial<Handshake.Hello>) => {
      const rejection = start(presented).introduction.take(Kind.hello, helloOf(sent))
      return rejection instanceof Handshake.Refusal ? `${rejection.code}: ${rejection.detail}` : undefined
    }
    const own = new X509Certificate(certificate)

    assert.isUndefined(detailOf(own, {}))
    assert.strictEqual(detailOf(own, { node: "b" }), "Certificate: the certificate of b is for DNS:a")
    assert.strictEqual(detailOf(own, { node: "a\0b" }), "Certificate: the certificate of a\0b is for DNS:a")
    // A client's name is random.
    const client = { node: "client-7", isClient: true }
    assert.isUndefined(detailOf(own, client))
    for (const sent of [{}, client]) {
      assert.match(detailOf("missing", sent) ?? "", /^Certificate: .* presented no certificate$/)
    }
  })
})
