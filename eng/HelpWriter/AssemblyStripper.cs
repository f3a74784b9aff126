using Mono.Cecil;

namespace Wiber.PowerShell.Help;

/// <summary>
/// Copies an assembly without the metadata that only compilers and debuggers read, to keep the module without programs small.
/// All types, public members and code stay, and so do the names in stack traces, except those of generated JSON code.
/// </summary>
internal static class AssemblyStripper
{
    public static void Copy(string source, string target)
    {
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(Path.GetDirectoryName(source));
        using var module = ModuleDefinition.ReadModule(source, new ReaderParameters { AssemblyResolver = resolver });
        foreach (TypeDefinition type in module.GetTypes())
        {
            RemoveAttributes([type, .. type.Interfaces, .. type.GenericParameters, .. type.Fields, .. type.Properties]);
            foreach (MethodDefinition method in type.Methods)
            {
                RemoveAttributes([method, method.MethodReturnType, .. method.Parameters]);
                if (!IsPublic(type) || method.IsPrivate || method.IsAssembly || method.IsSetter)
                {
                    RemoveParameterNames(method);
                }
            }

            RemoveConstants(type);
            ShortenNames(type);

            // Code calls the accessors, and only the cmdlets pass internal types to PowerShell.
            if (!IsPublic(type) && module.Name != typeof(ModuleCleanup).Module.Name)
            {
                type.Properties.Clear();
            }
        }

        module.Write(target);
    }

    private static bool IsPublic(TypeDefinition type) => type.IsPublic || (type.IsNestedPublic && IsPublic(type.DeclaringType));

    /// <summary>The compiler has copied their values into the code.</summary>
    private static void RemoveConstants(TypeDefinition type)
    {
        foreach (FieldDefinition field in type.Fields.Where(each => each.IsLiteral && !type.IsEnum).ToArray())
        {
            if (!IsPublic(type) || field.IsPrivate)
            {
                type.Fields.Remove(field);
            }
        }
    }

    /// <summary>Code refers to a member of a generic type by name, and to other private members by token.</summary>
    private static void ShortenNames(TypeDefinition type)
    {
        bool isJsonContext = (type.DeclaringType ?? type).BaseType?.Name == "JsonSerializerContext";
        IMemberDefinition[] members = type.HasGenericParameters ? [] :
        [
            .. type.Fields.Where(field => field.IsPrivate || type.Name[0] == '<'),
            .. type.Methods.Where(method => isJsonContext && !method.IsSpecialName && (method.IsPrivate || method.Name[0] == '<')),
        ];
        foreach ((int index, IMemberDefinition member) in members.Index())
        {
            member.Name = $"_{index}";
        }
    }

    private static void RemoveParameterNames(MethodDefinition method)
    {
        foreach (ParameterDefinition parameter in method.Parameters)
        {
            parameter.Name = null;
        }
    }

    private static void RemoveAttributes(ICustomAttributeProvider[] owners)
    {
        foreach (ICustomAttributeProvider owner in owners)
        {
            foreach (CustomAttribute attribute in owner.CustomAttributes.Where(each => IsUnused(each, owner)).ToArray())
            {
                owner.CustomAttributes.Remove(attribute);
            }
        }
    }

    private static bool IsUnused(CustomAttribute attribute, ICustomAttributeProvider owner) => attribute.AttributeType.Name switch
    {
        "NullableAttribute" or "NullableContextAttribute" or "TupleElementNamesAttribute" or "DebuggerHiddenAttribute" => true,
        "EditorBrowsableAttribute" or "IsReadOnlyAttribute" when owner is TypeDefinition or MethodDefinition => true,
        "EditorBrowsableAttribute" => true,

        // A stack trace needs it on a state machine to show the name of the async method.
        "CompilerGeneratedAttribute" => owner is not TypeDefinition,
        _ => false,
    };
}
