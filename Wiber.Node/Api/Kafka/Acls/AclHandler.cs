using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Peers;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Kafka.Acls;

/// <summary>Serves DescribeAcls, CreateAcls and DeleteAcls from the rules of the cluster's tokens, at any node.</summary>
internal sealed class AclHandler(NodeSecurity security, TokenChanges tokenChanges, KafkaCluster cluster)
{
    /// <summary>Each filter is compared with every rule of every token.</summary>
    private const int FiltersMax = 1_000;

    public void AddTo(KafkaRouter router)
    {
        router.Add<DescribeAclsRequest, DescribeAclsResponse>((1, 3), ClientAction.DescribeRules, DescribeAsync);
        router.Add<CreateAclsRequest, CreateAclsResponse>((1, 3), ClientAction.ManageCluster, CreateAsync);
        router.Add<DeleteAclsRequest, DeleteAclsResponse>((1, 3), ClientAction.ManageCluster, DeleteAsync);
    }

    private static Outcome Try(KafkaCall call, Action step)
    {
        try
        {
            step();
            return default;
        }
        catch (KafkaException error)
        {
            return new Outcome((short)error.Error, call.ErrorMessage(error.Message));
        }
    }

    private static TokenEntry Add(TokenEntry token, IEnumerable<AccessRule> rules) => AclBinding.IsSuperUser(token)
        ? throw new KafkaException(
            KafkaError.InvalidRequest, $"token \"{token.Name}\" is an unrestricted admin, so ACLs do not apply to it")
        : WithRules(token, token.Rights.Rules.Concat(rules));

    private static TokenEntry WithRules(TokenEntry token, IEnumerable<AccessRule> rules) =>
        new TokenRights(rules) is var rights && rights.Equals(token.Rights) ? token : token with { Rights = rights };

    private async ValueTask<DescribeAclsResponse> DescribeAsync(DescribeAclsRequest request, KafkaCall call)
    {
        var filter = new AclFilter(
            request.ResourceTypeFilter, request.ResourceNameFilter, request.PatternTypeFilter, request.PrincipalFilter,
            request.HostFilter, request.Operation, request.PermissionType);
        if ((Admit(call) ?? Try(call, filter.Validate)) is { IsError: true } rejected)
        {
            return new DescribeAclsResponse { ErrorCode = rejected.Code, ErrorMessage = rejected.Message };
        }

        IReadOnlyList<TokenEntry> tokens = await tokenChanges.ReadAsync(call.Ended);
        return new DescribeAclsResponse
        {
            ErrorMessage = null,
            Resources =
            [
                .. from acl in tokens.SelectMany(AclBinding.Of).Where(filter.Matches).Select(each => Reserve(call, each))
                   group acl by (acl.ResourceType, acl.ResourceName, acl.PatternType) into resource
                   select new DescribeAclsResponse.DescribeAclsResource
                   {
                       ResourceType = resource.Key.ResourceType,
                       ResourceName = resource.Key.ResourceName,
                       PatternType = resource.Key.PatternType,
                       Acls =
                       [
                           .. resource.Select(each => new DescribeAclsResponse.AclDescription
                           {
                               Principal = each.Principal,
                               Host = AclBinding.AnyHost,
                               Operation = each.Operation,
                               PermissionType = each.PermissionType,
                           }),
                       ],
                   },
            ],
        };
    }

    private async ValueTask<CreateAclsResponse> CreateAsync(CreateAclsRequest request, KafkaCall call)
    {
        Outcome? denied = Admit(call);
        var outcomes = new Outcome[request.Creations.Count];
        var valid = new List<(int Index, AclBinding Acl)>();
        foreach ((int index, CreateAclsRequest.AclCreation creation) in request.Creations.Index())
        {
            outcomes[index] = denied ?? Try(call, () => valid.Add((index, AclBinding.Of(creation))));
        }

        foreach (IGrouping<string, (int Index, AclBinding Acl)> ofToken in valid.GroupBy(each => each.Acl.Token))
        {
            // As in Kafka, the ACLs of a user can precede its credentials.
            Outcome outcome = await UpdateAsync(
                call, ofToken.Key,
                token => Add(token ?? TokenChanges.NewUser(ofToken.Key), ofToken.Select(each => each.Acl.Rule)));
            foreach ((int index, _) in ofToken)
            {
                outcomes[index] = outcome;
            }
        }

        return new CreateAclsResponse
        {
            Results =
            [
                .. outcomes.Select(
                    each => new CreateAclsResponse.AclCreationResult { ErrorCode = each.Code, ErrorMessage = each.Message }),
            ],
        };
    }

    private async ValueTask<DeleteAclsResponse> DeleteAsync(DeleteAclsRequest request, KafkaCall call)
    {
        Outcome? rejected = Admit(call) ?? (request.Filters.Count <= FiltersMax
            ? null
            : new Outcome((short)KafkaError.InvalidRequest, $"a request has at most {FiltersMax} filters"));
        if (rejected is null && !await cluster.TryCatchUpAsync(call.Ended))
        {
            rejected = new Outcome((short)KafkaError.RequestTimedOut, "this node cannot confirm that it knows all ACLs; retry later");
        }

        (AclFilter Filter, Outcome Outcome)[] filters =
        [
            .. from each in request.Filters
               let filter = new AclFilter(
                   each.ResourceTypeFilter, each.ResourceNameFilter, each.PatternTypeFilter, each.PrincipalFilter,
                   each.HostFilter,
                   each.Operation, each.PermissionType)
               select (filter, rejected ?? Try(call, filter.Validate)),
        ];
        AclFilter[] valid = [.. filters.Where(each => !each.Outcome.IsError).Select(each => each.Filter)];
        var deleted = new List<(AclBinding Acl, Outcome Outcome)>();
        foreach (TokenEntry token in valid.Length == 0 ? [] : await tokenChanges.ReadAsync(call.Ended))
        {
            AclBinding[] matches = [.. AclBinding.Of(token).Where(acl => valid.Any(filter => filter.Matches(acl)))];
            if (matches.Length > 0)
            {
                Outcome outcome = await UpdateAsync(call, token.Name, current => current is null
                    || AclBinding.IsSuperUser(current)
                    ? throw new KafkaException(KafkaError.InvalidRequest, $"token \"{token.Name}\" was just revoked or replaced")
                    : WithRules(current, current.Rights.Rules.Except(matches.Select(acl => acl.Rule))));
                deleted.AddRange(matches.Select(acl => (acl, outcome)));
            }
        }

        return new DeleteAclsResponse
        {
            FilterResults =
            [
                .. filters.Select(each => new DeleteAclsResponse.DeleteAclsFilterResult
                {
                    ErrorCode = each.Outcome.Code,
                    ErrorMessage = each.Outcome.Message,
                    MatchingAcls =
                    [
                        .. from match in deleted
                           where !each.Outcome.IsError && each.Filter.Matches(match.Acl)
                           select Describe(Reserve(call, match.Acl), match.Outcome),
                    ],
                }),
            ],
        };
    }

    private static DeleteAclsResponse.DeleteAclsMatchingAcl Describe(AclBinding acl, Outcome outcome) => new()
    {
        ErrorCode = outcome.Code,
        ErrorMessage = outcome.Message,
        ResourceType = acl.ResourceType,
        ResourceName = acl.ResourceName,
        PatternType = acl.PatternType,
        Principal = acl.Principal,
        Host = AclBinding.AnyHost,
        Operation = acl.Operation,
        PermissionType = acl.PermissionType,
    };

    private static AclBinding Reserve(KafkaCall call, AclBinding acl)
    {
        call.Memory.ReserveResponse(items: 1, acl.ResourceName.Length + acl.Token.Length);
        return acl;
    }

    /// <summary>Returns the error for the whole request, or null.</summary>
    private Outcome? Admit(KafkaCall call) =>
        security.Tokens is null
            ? new Outcome((short)KafkaError.SecurityDisabled, "ACLs require tokens; set [security] tokens in cluster.toml")
        : Try(call, () => call.Require(resource: null)) is { IsError: true } denied ? denied
        : null;

    private async Task<Outcome> UpdateAsync(KafkaCall call, string token, Func<TokenEntry?, TokenEntry> change)
    {
        try
        {
            await tokenChanges.UpdateAsync(call.Access.Caller, token, change, call.Ended);
            return default;
        }
        catch (Exception exception) when (exception is KafkaException or ProblemException or FormatException)
        {
            KafkaError error = exception switch
            {
                KafkaException known => known.Error,

                // Admin clients retry this code, and both changes are idempotent.
                ProblemException { Problem.Status: StatusCodes.Status503ServiceUnavailable }
                    or ProblemException { Problem.Code: WiberErrorCodes.OutcomeUnknown } => KafkaError.RequestTimedOut,
                ProblemException { Problem.Code: WiberErrorCodes.DiskFull } => KafkaError.KafkaStorageError,
                _ => KafkaError.InvalidRequest,
            };
            return new Outcome((short)error, call.ErrorMessage(exception.Message));
        }
    }

    private readonly record struct Outcome(short Code, string? Message)
    {
        public bool IsError => Code != 0;
    }
}
