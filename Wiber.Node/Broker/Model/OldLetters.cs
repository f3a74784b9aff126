namespace Wiber.Node.Broker.Model;

/// <summary>The letters in a partition that may be of jobs that were forgotten before cluster version 8.</summary>
/// <param name="Topic">The number of the jobs' topic.</param>
/// <param name="End">The position after the last such letter.</param>
/// <param name="UnclearCount">Those of which it is not known whether their jobs are dead; 0 until the leader has searched.</param>
internal readonly record struct OldLetters(int Topic, JobId End, long UnclearCount);
