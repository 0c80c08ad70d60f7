// Package workload is the application of the deployment, restart and chaos tests. It adds, updates
// and deletes keys, and uses expiring keys, transactions, scripts, a stream, a second database, large
// values and a job queue. It verifies the value of everything that it has written or deleted.
//
// The data is a set of items. An item is one or two keys whose values follow from its version, and
// each write raises the version of one item. A write that fails may still be executed, even much
// later, so its item is never written again and may have either version.
//
// [Start] runs the workload continuously. [Data.Step] runs one deterministic operation.
//
// Two blocking workers drain the job queue every 250 operations; [Data.Run] takes the jobs without blocking.
// The large values are three of 128 KiB. Verify checks every value: deleted keys and finished jobs must stay
// gone. VerifyUpTo does so after a power cut, which may lose the writes after a checkpoint. Data.Holds checks
// that a server has exactly the data of an earlier checkpoint. LargeDataSet returns the server settings that
// make a few keys save and load as slowly as gigabytes.
//
// [NewInSlot] runs the workload on one shard of a Redis Cluster. [Data.Losses] counts the lost writes and
// returned deletions, for tests that compare losses instead of forbidding them.
package workload
