// Package compat names the releases that later versions stay compatible with, and reads their sources from git. Its
// tests compare today's Go packages and stored keys with theirs. docs/reference/compatibility.md has the promises.
//
// # How compatibility is tested
//
// The tests compare each version with the releases. They name a release by its commit: 0.1.719 is 38ff65e, 0.1.1109 is
// c3489eb, 0.1.1835 is 2439e28b, 0.1.2416 is 4f6b9466, 0.1.2697 is bce3a645, and 0.1.2934 is 244cac90.
//
//   - Commands and states of older formats: TestReleasedCommandsAreRead, TestReleasedStatesAreRead,
//     TestReaderGetsExactlyKeysOfItsFormat.
//   - Stored keys; a new one needs a new format: TestStoredKeys.
//   - State directories after a power cut, repository disks, images: TestDataFromFirstReleaseOpens,
//     TestDataFromSecondReleaseOpens, TestDataFromThirdReleaseOpens, TestDataFromFourthReleaseOpens,
//     TestDataFromFifthReleaseOpens, TestDataFromSixthReleaseOpens, TestDataWithWitnessOpens.
//   - A replicated PostgreSQL 15 with a current and a stale copy: TestReleasedReplicatedGroupOpens,
//     TestReplicatedGroupOfThirdReleaseOpens, TestReplicatedGroupOfFourthReleaseOpens, TestReplicatedGroupOfFifthReleaseOpens.
//   - Words, calls, metrics, colon output: TestReleasedScriptsKeepWorking, TestReleasedCallsRemainCompatible,
//     TestReleasedSeriesRemainAvailable, TestReleasedColonFieldsStayInPlace.
//   - The formats up to 13, which take no new keys: TestReleasedFormatsAreClosed.
//   - The Go packages, by apidiff: TestGoPackagesAreCompatibleWithReleases.
//   - A rolling upgrade while a client is served: TestPackages, TestUpgradeFromSecondRelease,
//     TestUpgradeFromThirdRelease, TestUpgradeFromFourthRelease, TestUpgradeFromNewestRelease,
//     TestUpgradeUnderWritingClient, TestUpgradeFromFourthReleaseUnderWritingClient.
//
// The last three kinds need the releases' commits, so a shallow clone skips them. No test opens the files of an older
// NIM outpost, or an older mirrored disk.
package compat
