/** Each of a node's services has its own kind of time, in whichever order they are listed. */
import type { Row } from "./Mutant.ts"

export const datedServices: ReadonlyArray<Row> = [
  {
    name: "only-the-first-service-has-dates",
    file: "raft/datedServices.ts",
    find: "[services.first, ...services.others].some(isDated)",
    replace: "isDated(services.first)",
    removes: "provides dates to a service that is not listed first",
    test: "packages/raft/test/internal/service/machine/datedServices.test.ts"
  },
  {
    name: "later-query-does-not-wait-for-the-date",
    file: "raft/datedServices.ts",
    find: "prefixOf(service, services) + tag",
    replace: "tag",
    removes: "holds the queries of every service with dates",
    test: "packages/raft/test/internal/service/machine/datedServices.test.ts"
  },
  {
    name: "cluster-deadline-is-read-as-a-date",
    file: "raft/slot.ts",
    find: "time === \"date\" ? calendar : undefined",
    replace: "calendar",
    removes: "keeps `due` in cluster time beside a service with dates",
    test: "packages/raft/test/internal/service/machine/datedServices.test.ts"
  },
  {
    name: "one-dated-service-ends-the-ticks",
    file: "raft/stateMachine.ts",
    find: ".some(({ timed }) => timed.awaitsClusterTime)",
    replace: ".every(({ timed }) => timed.awaitsClusterTime)",
    removes: "logs the time while any service has a deadline in cluster time",
    test: "packages/raft/test/internal/service/machine/datedServices.test.ts"
  },
  {
    name: "restored-cluster-times-count-as-dates",
    file: "raft/stateMachine.ts",
    find: "machine.dateConversion?.restoring(agreed())",
    replace: "",
    removes: "takes the kind of time of a restored state from its snapshot",
    test: "packages/raft/test/internal/service/machine/datedServices.test.ts"
  },
  {
    name: "one-conversion-converts-all-services",
    file: "raft/dateConversion.ts",
    find: " && kindIn(agreed, slot.id) === \"date\"",
    replace: "",
    removes: "converts each service at its own entry",
    test: "packages/raft/test/internal/service/machine/datedServices.test.ts"
  },
  {
    name: "every-change-stream-has-dates",
    file: "raft/localClient.ts",
    find: "isDated && kindIn(event.agreed ?? [], id) !== \"cluster\" ? event.date : undefined",
    replace: "event.date",
    removes: "reports changes in the time of their service",
    test: "packages/raft/test/internal/service/machine/datedServices.cluster.test.ts"
  }
]
