/** The handshake as the node `m` sees it that was dialled, frame by frame. */
import { headerBytes, Kind } from "@effect-raft/transport/Frame"
import * as Handshake from "@effect-raft/transport/Handshake"
import { assert, describe, it } from "@effect/vitest"
import { Redacted, Result } from "effect"
import { X509Certificate } from "node:crypto"
import { type Certificate, Introduction } from "../src/internal/connections/handshakeExchange.ts"
import { WireError } from "../src/internal/wire/wireError.ts"
import { Authority } from "./Certificates.ts"
import { someHello } from "./RawPeer.ts"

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

const helloOf = (said: Partial<Handshake.Hello> = {}) =>
  Handshake.encodeHello({ ...someHello, ...said }).subarray(headerBytes)

/** Begins a handshake. `said` are the payloads of the frames that `m` sends. */
const begin = (certificate?: Certificate) => {
  const said: Array<Buffer> = []
  const say = (frame: ReadonlyArray<Uint8Array>) => void said.push(Buffer.concat(frame).subarray(headerBytes))
  return { introduction: new Introduction(identity, undefined, certificate, say), said }
}

describe("a node that was dialled", () => {
  it("accepts each frame in its turn alone", () => {
    const isMalformed = (introduction: Introduction, kind: number, payload: Buffer) =>
      assert.instanceOf(introduction.take(kind, payload), WireError)
    const proving = { hasSecret: true, canProve: true }

    for (const kind of [Kind.proof, Kind.ping, Kind.message]) isMalformed(begin().introduction, kind, helloOf(proving))
    isMalformed(begin().introduction, Kind.hello, Buffer.from("GET / HTTP/1.1"))
    for (const kind of [Kind.hello, Kind.ping, Kind.message]) {
      const { introduction } = begin()
      assert.isUndefined(introduction.take(Kind.hello, helloOf(proving)))
      isMalformed(introduction, kind, helloOf(proving))
    }
  })

  it("tells a peer whether they will prove a secret", () => {
    for (const canProve of [true, false]) {
      const { introduction, said } = begin()
      const known = introduction.take(Kind.hello, helloOf({ canProve }))
      const [own = known !== undefined && "welcome" in known ? known.welcome?.[0]?.subarray(headerBytes) : undefined] =
        said
      const decoded = Handshake.decodeHello(Buffer.from(own ?? ""))
      assert.strictEqual(Result.isSuccess(decoded) && decoded.success.hasSecret, canProve)
    }
  })

  it("refuses who has no certificate, or one for another name", () => {
    const { certificate } = new Authority("test").issue({ name: "a", alternatives: ["a"] })
    const detailOf = (shown: Certificate, said: Partial<Handshake.Hello>) => {
      const refusal = begin(shown).introduction.take(Kind.hello, helloOf(said))
      return refusal instanceof Handshake.Refusal ? `${refusal.code}: ${refusal.detail}` : undefined
    }
    const own = new X509Certificate(certificate)

    assert.isUndefined(detailOf(own, {}))
    assert.strictEqual(detailOf(own, { node: "b" }), "Certificate: the certificate of b is for DNS:a")
    assert.strictEqual(detailOf(own, { node: "a\0b" }), "Certificate: the certificate of a\0b is for DNS:a")
    // A client draws its name.
    const client = { node: "client-7", isClient: true }
    assert.isUndefined(detailOf(own, client))
    for (const said of [{}, client]) {
      assert.match(detailOf("missing", said) ?? "", /^Certificate: .* has shown no certificate$/)
    }
  })
})
