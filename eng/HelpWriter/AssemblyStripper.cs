using Mono.Cecil;

namespace Wiber.PowerShell.Help;

/// <summary>
/// Copies an assembly without the metadata that only compilers and debuggers read, to keep the module without programs under 1 MB.
/// All types, members and code stay.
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
                if (!IsPublic(type) || method.IsPrivate || method.IsAssembly)
                {
                    RemoveParameterNames(method);
                }
            }
        }

        module.Write(target);
    }

    private static bool IsPublic(TypeDefinition type) => type.IsPublic || (type.IsNestedPublic && IsPublic(type.DeclaringType));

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
        "EditorBrowsableAttribute" => true,

        // A stack trace needs it on a state machine to show the name of the async method.
        "CompilerGeneratedAttribute" => owner is not TypeDefinition,
        _ => false,
    };
}
