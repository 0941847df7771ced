import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import * as EnvFile from "../../../src/internal/connection/envFile.ts"

it.effect("an env file keeps # inside values like Docker and systemd, and strips comments like a shell", () =>
  Effect.gen(function*() {
    const cases: ReadonlyArray<readonly [line: string, value: string]> = [
      ["a=k3GF#LxVb", "k3GF#LxVb"],
      ["a=#k3GF#", "#k3GF#"],
      ["export a = k3#GF", "k3#GF"],
      ["a=it's#\"2`", "it's"],
      ["a=it's#2", "it's#2"],
      ["a=n1=10.0.0.1:7101 # ours", "n1=10.0.0.1:7101"],
      ["a=k3#GF # the secret", "k3#GF"],
      ["a= # nothing", ""],
      ["a=\"k3#GF\"", "k3#GF"],
      ["a='k3 # GF' # the secret", "k3 # GF"],
      ["# a=1", ""],
      ["a=\"-----BEGIN X-----\nMIIB+/c=\n-----END X-----\"", "-----BEGIN X-----\nMIIB+/c=\n-----END X-----"]
    ]
    for (const [line, value] of cases) {
      for (const text of [line, `first=1\r\n${line}\r\nlast=2`]) {
        const provider = ConfigProvider.fromDotEnvContents(EnvFile.keepHashes(text))
        assert.strictEqual((yield* provider.load(["a"]))?.value ?? "", value, text)
      }
    }
  }))

it("a comment after a secret produces a warning", () => {
  for (const line of ["RAFT_TCP_secret=k3GF # old", "export RAFT_TCP_clientSecret=\"k3\" #x"]) {
    assert.match(EnvFile.warningOf(`a=1\n${line}`) ?? "", /^the text after # in RAFT_TCP_(s|clientS)ecret /)
  }
  for (const line of [
    "RAFT_TCP_secret=k3#GF",
    "#RAFT_TCP_secret=k3 # old",
    "RAFT_members=n1=a:1 # ours",
    "RAFT_TCP_secret=k3\r\n\r\n# b"
  ]) {
    assert.isUndefined(EnvFile.warningOf(line), line)
  }
})

it("a member list that continues on a second line is an error", () => {
  for (const rest of [",\nn2=b:1", ",\\\r\n  n2=b:1", "\n,n2=b:1", "\n  n2=b:1", ", # first\nb:1"]) {
    assert.match(EnvFile.errorOf(`RAFT_members=n1=a:1${rest}`) ?? "", /^RAFT_members continues on a second line/, rest)
  }
  for (const value of ["n1=a:1,\nRAFT_id=n1", "n1=a:1,\n", "n1=a:1\ndb=b:1", "\"n1=a:1,\nn2=b:1\""]) {
    assert.isUndefined(EnvFile.errorOf(`RAFT_members=${value}`), value)
  }
})

it("rejects a file in UTF-16", () => {
  assert.include(EnvFile.errorOf(Buffer.from("RAFT_CLUSTER=shop", "utf16le").toString()), "Save it as UTF-8")
})
