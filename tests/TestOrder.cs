using Xunit.v3;

// xUnit shuffles the tests with a seed that changes with each build, so a failure with a shared fixture would not be reproducible.
[assembly: TestCollectionOrderer<UnorderedTestCollectionOrderer>]
[assembly: TestClassOrderer<UnorderedTestClassOrderer>]
[assembly: TestMethodOrderer<UnorderedTestMethodOrderer>]
[assembly: TestCaseOrderer<UnorderedTestCaseOrderer>]
