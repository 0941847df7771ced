/** The wire format of released clients and members. Do not change these strings: rolling upgrades depend on them. */
import { assert, describe, it } from "@effect/vitest"
import { readRequest, readResponse, write } from "../../../../src/internal/remote/protocol/clientMessages.ts"

const requests = [
  `{"do":[["app/Counter","Add",{"amount":3}]],"key":"4033c7c189a62e7a","first":1,"wait":1000}`,
  `{"do":[["app/Counter","Add",{"amount":3}]],"key":"4033c7c189a62e7a","session":3,"first":2,"wait":1000}`,
  `{"see":["app/Counter","Total",{}],"seen":7,"wait":1000}`,
  `{"see":["app/Counter","Total",{}],"seen":7,"wait":10000,"consistency":"stale","maxAge":500,"unlike":"1-a-b"}`,
  `{"tell":"app/Counter","after":{"origin":5,"term":1,"index":9,"isBefore":true},"wait":10000}`,
  `{"who":"members"}`
]

const responses = [
  `{"outcomes":[{"ok":3},{"refused":{"_tag":"Held"}},{"died":"no"},{"lost":true},{"open":true}],"session":3,"seen":9}`,
  `{"outcomes":[{"busy":100,"reason":"it is full"},{"absent":"it has no command"}],"seen":9,"origin":5,"membersAt":4}`,
  `{"outcomes":[{"ok":3}],"hash":"1-a-b","seen":9,"leader":"n1"}`,
  `{"not":"now","pause":50,"seen":9}`,
  `{"not":"understood","detail":"this is not a request of effect-raft","seen":9}`,
  `{"changes":[{"_tag":"Applied","tag":"Add","payload":{},"reply":1,"at":{"origin":5,"term":1,"index":9},"now":3}],`
  + `"at":{"origin":5,"term":1,"index":9},"seen":9}`,
  `{"seen":9,"members":[{"id":"n1","address":"127.0.0.1:7101"}]}`
]

describe("clients and members of older versions", () => {
  it.each(requests)("have their request decoded: %s", (text) => {
    assert.deepStrictEqual(
      JSON.parse(write(readRequest(text) ?? assert.fail("decoding failed"))),
      JSON.parse(text)
    )
  })

  it.each(responses)("have their response decoded: %s", (text) => {
    assert.deepStrictEqual(
      JSON.parse(write(readResponse(text) ?? assert.fail("decoding failed"))),
      JSON.parse(text)
    )
  })
})

describe("a malformed message", () => {
  const call = `["app/Counter","Add",{}]`
  const calls = Array(257).fill(call).join()

  it.each([
    `hello`,
    `null`,
    `{"do":[${call}],"key":"4033c7c189a62e7a","first":0,"wait":1000}`,
    `{"do":[${call}],"key":"4033c7c189a62e7","first":1,"wait":1000}`,
    `{"do":[${calls}],"key":"4033c7c189a62e7a","first":1,"wait":1000}`,
    `{"see":${call},"more":[${calls}],"seen":7,"wait":1000}`,
    `{"see":${call},"seen":7,"wait":-1}`,
    `{"see":${call},"seen":0.5,"wait":1000}`
  ])("is not accepted as a request: %.60s", (text) => assert.isUndefined(readRequest(text)))

  it.each([
    `null`,
    `7`,
    `{"ok":"a page"}`,
    ...[
      `null`,
      `7`,
      `{}`,
      `{"died":7}`,
      `{"lost":false}`,
      `{"open":false}`,
      `{"busy":"7","reason":""}`,
      `{"busy":7}`,
      `{"busy":7,"reason":7}`,
      `{"absent":true}`
    ].map((outcome) => `{"outcomes":[${outcome}],"seen":9}`)
  ])("is not accepted as a response: %s", (text) => assert.isUndefined(readResponse(text)))
})
