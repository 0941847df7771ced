/** The rows of the table in `edits.md`, by their first cell. */
import type { Release } from "./Billing.ts"

export interface Edit {
  readonly before?: Release
  readonly after: Release
  /** Whether callers of the edited command may get `Busy` while the releases differ. */
  readonly isBusy?: boolean
  /** The message with which the first node stops: when it is deployed, or when it is rolled back. */
  readonly stops?: RegExp
  readonly stopsRollback?: RegExp
  /** Whether a sole node takes the edit, although a cluster member stops. */
  readonly deploysAlone?: boolean
}

export const edits: Readonly<Record<string, Edit>> = {
  "add a top-level state field": {
    before: { struct: "unmigrated" },
    after: { struct: "unmigrated", numbers: true, version: 2, previous: 100 },
    stopsRollback: /app\/Billing/
  },
  "add, change or remove a query": { after: { hasCount: true } },
  "add a command": { after: { hasRebate: true }, isBusy: true },
  "remove a command": { before: { hasRebate: true }, after: {}, isBusy: true },
  "change a handler": { after: { price: 120, version: 2, previous: 100 } },
  "change a handler, and delete the old one": { after: { price: 120, version: 2 }, isBusy: true },
  "change a handler without a `version`": {
    after: { price: 120 },
    stops: /app\/Billing.*version/s,
    deploysAlone: true
  },
  "add an optional payload field": { after: { tip: "optional" }, isBusy: true },
  "add a required payload field, remove one, or change its type": {
    after: { tip: "required", version: 2 },
    isBusy: true
  },
  "add or remove an index of a `Table`": { before: { ledger: "table" }, after: { ledger: "new index" } },
  "edit an index function, or add `unique`": { before: { ledger: "table" }, after: { ledger: "unique index" } },
  "replace a `SortedMap` with a `Table`": { before: { ledger: "SortedMap" }, after: { ledger: "table" } },
  "replace a `HashMap` with a `Table`": { before: { ledger: "HashMap" }, after: { ledger: "table" } },
  "change the state schema in another way": { after: { struct: "migrated" }, stopsRollback: /app\/Billing/ },
  "change the initial state": { after: { initial: "gift=5 " }, stops: /app\/Billing/, deploysAlone: true },
  "add `due` and `onDue`": { after: { isTimed: true }, stopsRollback: /app\/Billing/ },
  "change `due` or `onDue`": { before: { isTimed: true }, after: { isTimed: true, editsDue: true } },
  "remove `due` and `onDue`": { before: { isTimed: true }, after: {}, stops: /app\/Billing/ },
  "add `time: \"date\"`": { after: { dates: "plain" } },
  "add `time: \"date\"` to a service that stores times": {
    before: { isTimed: true },
    after: { isTimed: true, dates: "converted" },
    stopsRollback: /app\/Billing.*cannot return/
  },
  "remove `time: \"date\"`": {
    before: { isTimed: true, dates: "plain" },
    after: { isTimed: true },
    stops: /app\/Billing.*cannot return/
  },
  "reorder the services": { after: { list: ["Other", "Billing"] } },
  "add a service": { after: { list: ["Unused", "Billing", "Other"] } },
  "add a service, and use it": {
    after: { list: ["Extra", "Billing", "Other"] },
    isBusy: true,
    stopsRollback: /app\/Extra/
  },
  "remove a service": { after: { list: ["Billing", "-Other"] }, isBusy: true, stopsRollback: /app\/Other/ },
  "rename a service's ID": { after: { id: "app/Invoices" }, stops: /app\/Billing/ }
}
