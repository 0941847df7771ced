import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Membership } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import { change, live, newFile } from "./sqliteFile.ts"

/** A version 1 database, row by row. Never change it: such files exist. */
const version1 = `
  PRAGMA journal_mode = WAL;
  PRAGMA application_id = 1382114932;
  PRAGMA user_version = 1;
  CREATE TABLE facts (name TEXT PRIMARY KEY, value TEXT NOT NULL, checksum INTEGER NOT NULL) STRICT;
  CREATE TABLE entries (first INTEGER PRIMARY KEY, bytes BLOB NOT NULL, checksum INTEGER NOT NULL) STRICT;
  CREATE TABLE blocks (
    snapshot INTEGER NOT NULL, place INTEGER NOT NULL, bytes BLOB NOT NULL, checksum INTEGER NOT NULL,
    PRIMARY KEY (snapshot, place)) STRICT;
  INSERT INTO facts VALUES ('owner', '{"cluster":"test","node":"n1","incarnation":7}', 3905714034);
  INSERT INTO facts VALUES ('progress', '{"last":3,"lastTerm":2,"term":2,"votedFor":"n1"}', 608386327);
  INSERT INTO facts VALUES (
    'beginning',
    '{"boundary":{"index":1,"term":1,"membership":{"members":[{"id":"n1","address":"host:1"}],"voters":["n1"],'
      || '"outgoing":[],"departing":[],"promoting":[]}},"snapshot":{"index":2,"term":1,"membership":{"members":'
      || '[{"id":"n1","address":"host:1"}],"voters":["n1"],"outgoing":[],"departing":[],"promoting":[]},"size":5,'
      || '"checksum":2744374011,"number":1},"damaged":null}',
    3352769635);
  INSERT INTO entries VALUES (
    1,
    CAST(x'02000000010000000000000001000000000000000300000000000000020000000000000003000000040000000400000006000000'
      || x'016f6e650174776f017468726565' AS BLOB),
    209530726);
  INSERT INTO blocks VALUES (1, 0, x'7374617465', 3865558386)`

it.effect("a SQLite file of format version 1 is still readable", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    change(file, version1)

    yield* live(file, (storage) =>
      Effect.gen(function*() {
        const { hardState, incarnation, log, snapshot } = storage.loaded
        const membership = Membership.make([{ id: "n1", address: "host:1" }])
        assert.deepStrictEqual([hardState, incarnation], [{ term: 2, votedFor: "n1" }, 7])
        assert.deepStrictEqual(log.boundary, { index: 1, term: 1, membership })
        assert.deepStrictEqual([log.last, log.runs], [3, [{ start: 2, term: 1 }, { start: 3, term: 2 }]])
        assert.deepStrictEqual(snapshot, { index: 2, term: 1, membership, size: 5, checksum: 2744374011 })
        assert.strictEqual(`${Buffer.from(Entries.payloadAt(yield* storage.read(2, 3, 1000), 3))}`, "three")
        if (snapshot !== undefined) {
          assert.strictEqual(`${Buffer.from(yield* storage.readSnapshot(snapshot, 1, 4))}`, "tate")
        }
      }))
  }))
