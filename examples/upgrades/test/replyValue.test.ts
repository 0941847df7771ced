/** The status "done" becomes "sold", through a version whose replies allow both values. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { Schema } from "effect"
import { Migration, Replicated } from "effect-raft"

const payload = { isSold: Schema.Boolean }
const OldStatus = Schema.Literals(["open", "done"])
const Status = Schema.Literals(["open", "sold"])
const Reply = Schema.Literals(["open", "done", "sold"])

class Before extends Replicated.Service<Before>()("app/Shop", {
  state: Schema.Struct({ status: OldStatus }),
  commands: { Mark: Replicated.command({ payload, success: OldStatus }) },
  queries: { Get: Replicated.query({ success: OldStatus }) }
}) {
  static readonly layer = Before.toLayer(
    { status: "open" },
    {
      Mark: (_listing, { isSold }) => isSold ? [{ status: "done" }, "done"] : [{ status: "open" }, "open"],
      Get: ({ status }) => status
    }
  )
}

class Both extends Replicated.Service<Both>()("app/Shop", {
  state: Schema.Struct({ status: OldStatus }),
  commands: { Mark: Replicated.command({ payload, success: Reply }) },
  queries: { Get: Replicated.query({ success: Reply }) }
}) {
  static readonly layer = Both.toLayer(
    { status: "open" },
    {
      Mark: (_listing, { isSold }) => isSold ? [{ status: "done" }, "done"] : [{ status: "open" }, "open"],
      Get: ({ status }) => status
    }
  )
}

class Shop extends Replicated.Service<Shop>()("app/Shop", {
  state: Schema.Struct({ status: Status }),
  commands: { Mark: Replicated.command({ payload, success: Reply, version: 2 }) },
  queries: { Get: Replicated.query({ success: Reply }) }
}) {
  static readonly layer = Shop.toLayer(
    { status: "open" },
    {
      Mark: (_listing, { isSold }) => isSold ? [{ status: "sold" }, "sold"] : [{ status: "open" }, "open"],
      Get: ({ status }) => status
    },
    {
      migrations: [
        Migration.set(
          "status",
          Status,
          { row: { status: OldStatus } },
          ({ status }) => status === "done" ? "sold" : status
        )
      ],
      // The previous handler stores what the step would, and keeps its old reply.
      previous: { Mark: (_listing, { isSold }) => isSold ? [{ status: "sold" }, "done"] : [{ status: "open" }, "open"] }
    }
  )
}

ReleaseTest.suite(Before.layer, Both.layer)
ReleaseTest.suite(Both.layer, Shop.layer)
