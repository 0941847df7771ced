/** Imports a SQLite file. Tests run a copy of this file against a released version. */
export { importFile } from "@effect-raft/sql/SqlFile"
