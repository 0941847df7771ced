/**
 * The `effect-raft` command, and its subcommands for use in other CLIs.
 *
 * @since 0.1.0
 */
export * as Backup from "./Backup.ts"
export * as Doctor from "./Doctor.ts"
export * as LastResort from "./LastResort.ts"
export * as Program from "./Program.ts"
export * as Release from "./Release.ts"
export * as Restore from "./Restore.ts"
export * as Running from "./Running.ts"
