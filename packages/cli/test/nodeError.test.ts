/** What operators are told of a request that has failed, and which exit code programs get. */
import { assert, it } from "@effect/vitest"
import { Fatal, MembershipError, NotLeader, TransferError, Unknown, Unreachable } from "effect-raft/RaftError"
import { NoLeader } from "../src/internal/connection/findLeader.ts"
import * as NodeError from "../src/internal/connection/nodeError.ts"
import { Failure } from "../src/internal/terminal/failure.ts"

const silent = new Unreachable({ node: "n1", reason: "Silent", detail: "it does not answer" })
const noLeader = (isAnswered: boolean, leader?: Unreachable) => new NoLeader({ silent: [silent], isAnswered, leader })
const refused = (reason: MembershipError["reason"]) => new MembershipError({ reason, detail: "n9 is no member" })

const nothing = /^Nothing was changed: /
const doubt = /^It is not known whether this has happened, or still will.* Run the command again/

/** An error, and what it means: alone, and after an earlier attempt whose outcome is not known. */
const cases: ReadonlyArray<
  readonly [error: NodeError.Any, alone: readonly [1 | 2, RegExp], open: readonly [1 | 2, RegExp]]
> = [
  [new Unknown({ position: undefined }), [1, doubt], [1, doubt]],
  [new Fatal({ reason: "Storage", cause: "no disk" }), [1, /stopped .*no disk/], [1, /stopped .*no disk/]],
  [new NotLeader({ leader: "n2" }), [2, nothing], [1, /, because .*n2 does\. Run/]],
  [silent, [2, /^Nothing was changed: n1 cannot be asked: it does not answer/], [1, doubt]],
  [noLeader(true), [2, /changed: the cluster has no leader\. `effect-raft status` tells more/], [1, doubt]],
  [noLeader(false), [2, /changed: no node answers\.\n +n1 +it does not answer/], [1, doubt]],
  [noLeader(true, silent), [2, /changed: n1 leads, and does not answer: it does not answer/], [1, doubt]],
  [refused("Pending"), [2, /changed: n9 is no member/], [1, doubt]],
  [refused("Invalid"), [2, /changed: n9 is no member/], [2, /changed: n9 is no member/]],
  [refused("Stale"), [2, /changed: somebody else/], [2, /changed: somebody else/]],
  [new TransferError({ reason: "Timeout" }), [1, /^leadership was not handed over/], [1, doubt]],
  [new TransferError({ reason: "Superseded" }), [1, /^leadership was not handed over/], [1, doubt]],
  [new TransferError({ reason: "NotVoter" }), [2, nothing], [1, doubt]],
  [new Failure({ code: 2, sentence: "no" }), [2, /^no$/], [2, /^no$/]]
]

it("a command says that nothing was changed only if that is certain", () => {
  for (const [error, ...expected] of cases) {
    for (const [place, [code, sentence]] of expected.entries()) {
      const failure = NodeError.toFailure(error, place === 1)
      assert.match(failure.sentence ?? "", sentence)
      assert.strictEqual(failure.code, code, failure.sentence)
    }
  }
})
