using System.Collections;
using System.Globalization;
using System.Management.Automation;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// The location, culture, cluster and preferences with which every attempt in a runspace starts. Other global variables remain,
/// because handlers use them as caches.
/// </summary>
internal sealed class RunspaceBaseline
{
    private const string DefaultsName = "PSDefaultParameterValues";

    private static readonly string[] PreferenceNames =
    [
        "ConfirmPreference", "DebugPreference", "ErrorActionPreference", "ErrorView", "FormatEnumerationLimit", "InformationPreference",
        "OFS", "OutputEncoding", "ProgressPreference", DefaultsName, "PSEmailServer", "PSModuleAutoLoadingPreference",
        "PSNativeCommandArgumentPassing", "PSNativeCommandUseErrorActionPreference", "PSSessionApplicationName",
        "PSSessionConfigurationName", "PSSessionOption", "VerbosePreference", "WarningPreference", "WhatIfPreference",
    ];

    private readonly (CultureInfo, CultureInfo) _cultures = (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture);
    private readonly ClusterTarget? _cluster = Session.Current;
    private readonly PSVariableIntrinsics _variables;
    private readonly PathIntrinsics _paths;
    private readonly string _location;
    private readonly List<(PSVariable Variable, object? Value)> _preferences = [];
    private readonly Hashtable _defaults;
    private readonly DictionaryEntry[] _defaultEntries;

    /// <summary>Records the current state. The current scope must be the global one.</summary>
    public RunspaceBaseline(SessionState session)
    {
        _variables = session.PSVariable;
        _paths = session.Path;
        _location = _paths.CurrentLocation.Path;
        foreach (string name in PreferenceNames)
        {
            // Holding the variables saves looking them up for each message.
            if (session.PSVariable.Get(name) is not { } variable)
            {
                session.PSVariable.Set(variable = new PSVariable(name));
            }

            _preferences.Add((variable, variable.Value));
        }

        _defaults = session.PSVariable.GetValue(DefaultsName) as Hashtable ?? [];
        _defaultEntries = [.. _defaults.Cast<DictionaryEntry>()];
    }

    /// <summary>Undoes the changes of the previous attempt.</summary>
    /// <exception cref="ItemNotFoundException">The location no longer exists.</exception>
    public void Restore()
    {
        (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture) = _cultures;
        Session.Current = _cluster;
        ((IList)_variables.GetValue("global:Error")).Clear();
        foreach ((PSVariable variable, object? value) in _preferences)
        {
            if (!ReferenceEquals(variable.Value, value))
            {
                variable.Value = value;
            }
        }

        if (_defaults.Count != _defaultEntries.Length || Array.Exists(_defaultEntries, each => _defaults[each.Key] != each.Value))
        {
            _defaults.Clear();
            Array.ForEach(_defaultEntries, each => _defaults[each.Key] = each.Value);
        }

        EmptyLocationStack();
        if (_paths.CurrentLocation.Path != _location)
        {
            _paths.SetLocation(WildcardPattern.Escape(_location));
        }
    }

    private void EmptyLocationStack()
    {
        for (int left = _paths.LocationStack(null).Count; left > 0; left--)
        {
            try
            {
                _paths.PopLocation(null);
            }
            catch (SessionStateException)
            {
                // The folder was deleted. Its entry has left the stack anyway.
            }
        }
    }
}
