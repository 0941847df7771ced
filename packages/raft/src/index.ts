/**
 * An embedded Raft consensus library for Effect: typed, replicated services inside your application.
 *
 * @since 0.1.0
 */
export * as Entries from "./Entries.ts"
export * as Journal from "./Journal.ts"
export * as Locks from "./Locks.ts"
export * as Logging from "./Logging.ts"
export * as MemoryNetwork from "./MemoryNetwork.ts"
export * as MemoryStorage from "./MemoryStorage.ts"
export * as Migration from "./Migration.ts"
export * as Operator from "./Operator.ts"
export * as Outbox from "./Outbox.ts"
export * as Part from "./Part.ts"
export * as QueueWorker from "./QueueWorker.ts"
export * as Raft from "./Raft.ts"
export * as RaftConfig from "./RaftConfig.ts"
export * as RaftError from "./RaftError.ts"
export * as Replicated from "./Replicated.ts"
export * as ReplicatedCron from "./ReplicatedCron.ts"
export * as ReplicatedRef from "./ReplicatedRef.ts"
export * as SortedMap from "./SortedMap.ts"
export * as StateMachine from "./StateMachine.ts"
export * as Storage from "./Storage.ts"
export * as Table from "./Table.ts"
export * as Transport from "./Transport.ts"
